import { type ConditionName, PROCEDURES } from '../../../runbook/procedure-table.ts'
import type { UserRunbook } from '../../../runbook/user-runbook.ts'
import {
  BACKUP_SCHEDULED,
  BACKUP_STORED,
  LOST_KEY_NOTICED,
  NEWEST_BACKUP_TESTED,
} from './backups.ts'
import type { Condition } from './condition.ts'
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
  QUORUM_KEPT,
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

/** The check of each condition that a row of the procedures names. */
const CONDITIONS: Readonly<Record<ConditionName, Condition>> = {
  'all-disks-new': ALL_DISKS_NEW,
  'all-nodes-vote': ALL_NODES_VOTE,
  'backup-scheduled': BACKUP_SCHEDULED,
  'backup-stored': BACKUP_STORED,
  'backups-continue': BACKUPS_CONTINUE,
  'barrier-key-new': BARRIER_KEY_NEW,
  'certificate-renewed': CERTIFICATE_RENEWED,
  'data-replaced': DATA_REPLACED,
  'disks-kept': DISKS_KEPT,
  downgraded: DOWNGRADED,
  'first-region-serves': FIRST_REGION_SERVES,
  'kms-key-enabled': KMS_KEY_ENABLED,
  'kms-key-replaced': KMS_KEY_REPLACED,
  'lost-key-noticed': LOST_KEY_NOTICED,
  'many-writes-succeed': writesSucceed(20),
  'named-disks-new': NAMED_DISKS_NEW,
  'newest-backup-tested': NEWEST_BACKUP_TESTED,
  'no-standby-behind': NO_STANDBY_BEHIND,
  'nodes-restarted': NODES_RESTARTED,
  'nodes-started': NODES_STARTED,
  'orphans-dropped': ORPHANS_DROPPED,
  'pods-log-in': PODS_LOG_IN,
  'quorum-kept': QUORUM_KEPT,
  'revocations-repeated': REVOCATIONS_REPEATED,
  'roles-unlocked': ROLES_UNLOCKED,
  'root-token-generated': ROOT_TOKEN_GENERATED,
  'seal-token-accepted': SEAL_TOKEN_ACCEPTED,
  'second-region-closed': SECOND_REGION_CLOSED,
  'second-region-serves': SECOND_REGION_SERVES,
  'secret-undeleted': SECRET_UNDELETED,
  'secrets-recovered': SECRETS_RECOVERED,
  'shares-rotated': SHARES_ROTATED,
  upgraded: UPGRADED,
  'writes-succeed': writesSucceed(),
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
  const ofJob = PROCEDURES.get(procedure)?.postcondition.map((name) => CONDITIONS[name]) ?? []
  // The built-in procedures check each response themselves.
  if (!runbook?.procedures[procedure]) return ofJob
  // A refusal comes first, because it is the likely cause if the job is not done either.
  return [noWriteRefused({ declared: runbook.mayBeRefused, hasOtherClients }), ...ofJob]
}
