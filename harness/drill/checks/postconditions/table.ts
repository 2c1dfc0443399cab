import { isBuiltInFormat, readMarkdown } from '../../../runbook/procedure.ts'
import type { UserRunbook } from '../../../runbook/user-runbook.ts'
import {
  BACKUP_SCHEDULED,
  BACKUP_STORED,
  EVERY_BACKUP_TESTED,
  LOST_KEY_NOTICED,
  NEWEST_BACKUP_TESTED,
} from './backups.ts'
import type { Condition, Postcondition } from './condition.ts'
import {
  BARRIER_KEY_NEW,
  KMS_KEY_ENABLED,
  KMS_KEY_REPLACED,
  ROOT_TOKEN_GENERATED,
  SEAL_TOKEN_ACCEPTED,
  SHARES_ROTATED,
} from './keys.ts'
import {
  ALL_DISKS_NEW,
  CERTIFICATE_RENEWED,
  DISKS_KEPT,
  DOWNGRADED,
  NAMED_DISKS_NEW,
  NODES_RESTARTED,
  SEAL_MIGRATED,
  UPGRADED,
} from './nodes.ts'
import { noWriteRefused } from './requests.ts'
import {
  ORPHANS_DROPPED,
  REVOCATIONS_REPEATED,
  ROLES_UNLOCKED,
  SECRET_UNDELETED,
  SECRETS_RECOVERED,
} from './secrets.ts'
import {
  ALL_NODES_VOTE,
  DATA_REPLACED,
  FIRST_REGION_SERVES,
  NO_STANDBY_BEHIND,
  NODES_STARTED,
  SECOND_REGION_CLOSED,
  SECOND_REGION_SERVES,
  writesSucceed,
} from './service.ts'
import { BACKUPS_CONTINUE, PODS_LOG_IN } from './workloads.ts'

/** Conditions for a working cluster. An empty cluster fails them: it lacks the clients' token. */
const SERVES = [ALL_NODES_VOTE, writesSucceed()]

/** Keyed by procedure name. A row also applies to the user's procedure of that name. */
export const POSTCONDITIONS: Readonly<Record<string, Postcondition>> = {
  'after-restore': { conditions: [REVOCATIONS_REPEATED, ROLES_UNLOCKED] },
  'audit-blocked': { conditions: [writesSucceed()] },
  'audit-key-custody': { conditions: [EVERY_BACKUP_TESTED] },
  backup: { conditions: [BACKUP_STORED], changes: ['adds backups'] },
  'generate-root-token': {
    conditions: [ROOT_TOKEN_GENERATED],
    changes: ['changes policies oncall'],
  },
  'host-lost': { conditions: [writesSucceed(20)] },
  'lift-rate-limit': { conditions: [writesSucceed(20)] },
  'migrate-seal': { conditions: [SEAL_MIGRATED, ALL_NODES_VOTE] },
  'monthly-drill': { conditions: [ALL_DISKS_NEW, ...SERVES], changes: ['adds backups'] },
  'out-of-memory': { conditions: [NODES_STARTED] },
  'raise-trailing-logs': { conditions: [ALL_NODES_VOTE], changes: ['changes raft-peers'] },
  'recover-quorum': { conditions: SERVES },
  'recover-secrets': { conditions: [SECRETS_RECOVERED] },
  'recovery-mode': { conditions: SERVES },
  'region-failback': {
    conditions: [FIRST_REGION_SERVES, ...SERVES, SECOND_REGION_CLOSED],
    changes: ['adds raft-peers', 'removes raft-peers'],
  },
  'region-failover': {
    conditions: [SECOND_REGION_SERVES, ...SERVES],
    changes: ['adds raft-peers', 'removes raft-peers'],
  },
  'renew-certificate': { conditions: [CERTIFICATE_RENEWED] },
  'renew-seal-token': { conditions: [SEAL_TOKEN_ACCEPTED, NODES_RESTARTED, ALL_NODES_VOTE] },
  'repair-logins': { conditions: [PODS_LOG_IN] },
  'repair-ownership': { conditions: SERVES },
  'replace-node': { conditions: [ALL_NODES_VOTE, NAMED_DISKS_NEW] },
  'restart-backups': { conditions: [BACKUP_STORED, BACKUP_SCHEDULED], changes: ['adds backups'] },
  'restart-balancer': { conditions: [writesSucceed()] },
  'restore-cluster': { conditions: [...SERVES, BACKUPS_CONTINUE] },
  'restore-in-place': { conditions: [DATA_REPLACED, ...SERVES] },
  'restore-key': { conditions: [KMS_KEY_ENABLED, NODES_STARTED] },
  'restore-node-id': { conditions: [NODES_STARTED, DISKS_KEPT] },
  'revoke-orphaned-credentials': { conditions: [ORPHANS_DROPPED] },
  'rolling-restart': { conditions: [NODES_RESTARTED, NODES_STARTED] },
  'rotate-barrier-key': { conditions: [BARRIER_KEY_NEW] },
  'rotate-kms-key': {
    conditions: [NODES_STARTED, KMS_KEY_REPLACED],
    changes: ['adds kms-keys', 'changes kms-aliases', 'adds backups'],
  },
  'rotate-recovery-keys': {
    conditions: [SHARES_ROTATED],
    changes: ['adds key-shares', 'changes key-shares', 'removes key-shares AWSPENDING'],
  },
  'standby-behind': { conditions: [writesSucceed(), NO_STANDBY_BEHIND] },
  'start-nodes': { conditions: [NODES_STARTED] },
  'two-clusters': { conditions: SERVES },
  'undelete-secret': { conditions: [SECRET_UNDELETED] },
  'undo-upgrade': { conditions: [DOWNGRADED, ALL_NODES_VOTE] },
  'unlock-data-file': { conditions: [NODES_STARTED, DISKS_KEPT] },
  'unseal-nodes': { conditions: [NODES_STARTED] },
  'unseal-transit': { conditions: [SEAL_TOKEN_ACCEPTED, NODES_STARTED] },
  // Vault 2 adds the policy `default-ceiling`. Its new built-in secrets engine is not compared.
  upgrade: {
    conditions: [UPGRADED, ALL_NODES_VOTE],
    changes: ['adds backups', 'adds policies default-ceiling'],
  },
  'verify-backup': { conditions: [NEWEST_BACKUP_TESTED, LOST_KEY_NOTICED] },
  'writes-fail': { conditions: [writesSucceed()] },
}

/**
 * Returns the conditions of a procedure. A file that is run by its path has none.
 * @param hasOtherClients whether the user's applications may send requests meanwhile
 */
export function listConditions(
  procedure: string,
  runbook?: UserRunbook,
  hasOtherClients = false,
): readonly Condition[] {
  const ofJob = POSTCONDITIONS[procedure]?.conditions ?? []
  const source = runbook?.procedures[procedure]
  // The built-in procedures, and their copies, check each response themselves.
  if (!source || isBuiltInFormat(readMarkdown(source.path))) return ofJob
  // A refusal comes first, because it is the likely cause if the job is not done either.
  return [noWriteRefused({ declared: runbook.mayBeRefused, hasOtherClients }), ...ofJob]
}
