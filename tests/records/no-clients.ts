import type { ClientsPlan } from '../../harness/drill/record/plan.ts'

export const NO_CLIENTS: ClientsPlan = {
  write: 0,
  read: 0,
  fresh: 0,
  register: 0,
  health: 0,
  burst: 0,
}
