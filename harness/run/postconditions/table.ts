import type { Condition, Postcondition } from './condition.ts'

/** By the name of the procedure, so that a row also holds for the user's procedure of that name. */
export const POSTCONDITIONS: Readonly<Record<string, Postcondition>> = {
  backup: { conditions: [], changes: ['adds backups'] },
  'generate-root-token': { conditions: [], changes: ['changes policies oncall'] },
  'monthly-drill': { conditions: [], changes: ['adds backups'] },
  'region-failback': { conditions: [], changes: ['adds raft-peers', 'removes raft-peers'] },
  'region-failover': { conditions: [], changes: ['adds raft-peers', 'removes raft-peers'] },
  'rotate-kms-key': {
    conditions: [],
    changes: ['adds kms-keys', 'changes kms-aliases', 'adds backups'],
  },
  'rotate-recovery-keys': {
    conditions: [],
    changes: ['adds key-shares', 'changes key-shares', 'removes key-shares AWSPENDING'],
  },
  // A new release may bring mounts and policies of its own.
  upgrade: { conditions: [], changes: ['adds backups', 'adds secrets-engines', 'adds policies'] },
}

/** The conditions of a procedure. One with a name of the user's own has none. */
export const conditionsOf = (procedure: string): readonly Condition[] =>
  POSTCONDITIONS[procedure]?.conditions ?? []
