import { namespaceLost } from 'vault-drill'
import { totalLoss } from './support/total-loss.ts'

export default totalLoss(
  'Snapshot restore: the namespace is deleted with all volumes',
  namespaceLost(),
)
