import { createKmsClient } from '../../cluster/aws/aws.ts'
import type { Cluster } from '../../cluster/cluster.ts'
import { BLOCKAGES, type Blockage } from '../../cluster/controls.ts'
import { fetchDirect } from '../../lib/http.ts'
import { NotYet } from '../../lib/until.ts'
import { aim, type Fault, type FaultKind, type Selector } from './fault.ts'
import { each } from './processes.ts'

/**
 * Faults of AWS, for one host or for all. Nodes call only the KMS. The operator's host also calls
 * S3, so a fault on `operator` breaks backups.
 */

const UNREACHABLE: FaultKind = {
  name: 'aws-unreachable',
  incident: 'AWS unreachable from {target}',
  affects: ['seal'],
  description:
    'makes AWS unreachable from a host: the KMS for a node, and also S3 for the operator',
  keepsWrites: true,
  selectors: ['all', 'operator', '<node>'],
  settings: {
    how: { default: 'refused', description: 'how connections fail', choices: BLOCKAGES },
  },
  prepare: (cluster, { on }) => each(on, cluster.awsLink.prepare),
  async inject(cluster, { id, on, settings }) {
    for (const host of on) await cluster.awsLink.block(host, settings.how as Blockage, id)
  },
  witness: (cluster, { on }) =>
    on.map((host) => async () => {
      const response = await cluster.awsLink.probe(host)
      if (response.startsWith('HTTP')) throw new NotYet(`${host} reaches AWS`)
      const { ok } = await fetchDirect(`${cluster.data.awsUrl}/_localstack/health`)
      if (!ok) throw new Error('LocalStack itself is down')
      return `${host} gets no response from AWS (${response}), and other hosts do`
    }),
  async heal(cluster, { id, on, settings }) {
    for (const host of on) await cluster.awsLink.unblock(host, settings.how as Blockage, id)
  },
}

const ERRORS = {
  throttled: { status: 400, type: 'ThrottlingException' },
  denied: { status: 400, type: 'AccessDeniedException' },
  internal: { status: 500, type: 'KMSInternalException' },
} as const

const getAwsError = ({ error }: Fault['settings']) => ERRORS[error as keyof typeof ERRORS]

const ERROR: FaultKind = {
  name: 'aws-error',
  incident: 'AWS errors for {target}',
  affects: ['seal'],
  description: 'makes every AWS call of a host fail with an API error',
  keepsWrites: true,
  selectors: ['all', 'operator', '<node>'],
  settings: {
    error: { default: 'throttled', description: 'the API error', choices: Object.keys(ERRORS) },
  },
  prepare: (cluster, { on }) => each(on, cluster.awsLink.prepare),
  inject: (cluster, { id, on, settings }) =>
    cluster.awsLink.failWith(on, getAwsError(settings), id),
  witness: (cluster, { on, settings }) =>
    on.map((host) => async () => {
      const { status, type } = getAwsError(settings)
      const response = await cluster.awsLink.probe(host)
      if (response.includes(` ${status} `)) return `${host} gets ${status} (${type}) from AWS`
      if (response.startsWith('HTTP')) throw new NotYet(`${host} gets ${response} from AWS`)
      throw new Error(`${host} gets no response from AWS (${response})`)
    }),
  heal: (cluster, { id, on }) => cluster.awsLink.endFailure(on, id),
}

const KEY_PENDING_DELETION: FaultKind = {
  name: 'kms-key-pending-deletion',
  incident: 'KMS key pending deletion',
  affects: ['seal'],
  description: 'schedules the KMS key for deletion in 7 days: a node that restarts stays sealed',
  selectors: ['all'],
  isRepairable: true,
  keepsWrites: true,
  changes: (_, { found }) => [`changes kms-keys ${found.key}`],
  // Look the key up, because a procedure may have rotated the cluster's original key.
  prepare: async (cluster) => ({ key: (await describeKmsKey(cluster))?.KeyId ?? '' }),
  async inject(cluster, { found }) {
    using kms = await createKmsClient(cluster.data.awsUrl, cluster.names.region)
    const KeyId = String(found.key)
    await kms.scheduleKeyDeletion({ KeyId, PendingWindowInDays: 7 })
  },
  witness: (cluster) => [
    async () => {
      // A key whose deletion was cancelled is disabled, so the fault is still active.
      const state = (await describeKmsKey(cluster))?.KeyState
      if (state === 'Enabled') throw new NotYet('the key is enabled')
      return `the state of the KMS key is ${state}`
    },
  ],
  async heal(cluster, { found }) {
    using kms = await createKmsClient(cluster.data.awsUrl, cluster.names.region)
    const KeyId = String(found.key)
    await kms.cancelKeyDeletion({ KeyId }).catch(() => {}) // it was not pending
    await kms.enableKey({ KeyId })
  },
}

/**
 * Returns the metadata of a KMS key.
 * @param KeyId an alias, or an ARN in any region
 * @internal
 */
export async function describeKmsKey({ data, names }: Cluster, KeyId = names.kmsAlias) {
  using kms = await createKmsClient(
    data.awsUrl,
    /^arn:[^:]+:kms:([^:]+)/.exec(KeyId)?.[1] ?? data.options.names?.region,
  )
  return (await kms.describeKey({ KeyId })).KeyMetadata
}

export const AWS_FAULTS = [UNREACHABLE, ERROR, KEY_PENDING_DELETION]

/**
 * Makes AWS unreachable: the KMS for a node, and also S3 for `operator`. A repair cannot end the
 * fault, because the sandbox has no routes, security groups or VPC endpoints to correct.
 * @param how the way in which connections fail; `refused` by default
 * @throws {WrongInput} for an unknown mode
 * @example fault: awsUnreachable('all', 'timeout')
 */
export const awsUnreachable = <const S extends string>(
  selector: Selector<S>,
  how: Blockage = 'refused',
): Fault => aim(UNREACHABLE, selector, { how })

/**
 * Makes every AWS call of a host fail with an API error. A proxy returns the error, so a repair
 * cannot end the fault with another IAM policy, new credentials or a higher quota.
 * @throws {WrongInput} for an unknown error
 * @example fault: awsError('operator', 'denied')
 */
export const awsError = <const S extends string>(
  selector: Selector<S>,
  error: 'throttled' | 'denied' | 'internal',
): Fault => aim(ERROR, selector, { error })

/**
 * Schedules the auto-unseal key for deletion. A node that restarts stays sealed.
 * @example fault: [kmsKeyPendingDeletion(), kill('all')]
 */
export const kmsKeyPendingDeletion = (): Fault => aim(KEY_PENDING_DELETION)
