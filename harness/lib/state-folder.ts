import { homedir } from 'node:os'
import { join } from 'node:path'

/** The directory for persistent state. It is outside an installed package, which root may own. */
export const STATE = import.meta.filename.endsWith('.js')
  ? join(homedir(), '.local/state/vault-drill')
  : join(import.meta.dirname, '../../.drill')
