import { kubernetesLost } from 'vault-drill'
import { totalLoss } from './support/total-loss.ts'

export default totalLoss('Snapshot restore into a new Kubernetes', kubernetesLost())
