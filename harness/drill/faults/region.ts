import { nameReplicaBucket } from '../../cluster/aws/aws.ts'
import { replicateBackups } from '../../cluster/aws/replication.ts'
import { type Duration, parseMs } from '../../lib/time.ts'
import { NotYet, pause } from '../../lib/until.ts'
import { aim, type Fault, type FaultKind, type PlannedFault } from './fault.ts'
import { dropPackets } from './network.ts'

const HOSTS = dropPackets({
  cuts: ({ on }) =>
    [...on, 'balancer'].flatMap((host) => [
      { host, chain: 'INPUT', condition: '! -i lo' } as const,
      { host, chain: 'OUTPUT', condition: '! -o lo' } as const,
      // Rootless Podman forwards a published port from the container's own address.
      { host, chain: 'INPUT', condition: '-p tcp', peer: host } as const,
    ]),
  proof: ({ on }) => [...on, 'balancer'].map((host) => ['operator', host]),
})

const USUAL_LAG_MS = 1000

const getLagMs = ({ settings }: PlannedFault): number => Number(settings.lagMs)

export const REGION_LOST: FaultKind<'balancer'> = {
  ...HOSTS,
  needs: ['balancer'],
  name: 'region-lost',
  incident: 'region lost',
  affects: ['nodes', 'region'],
  description:
    'makes the primary region unreachable: nodes, load balancer, KMS and S3. Its data stays intact',
  selectors: ['all'],
  settings: {
    lagMs: {
      default: USUAL_LAG_MS,
      description: 'replication lag of backups to the second region, in milliseconds',
    },
  },
  // The fault copies the backups, to simulate S3 replication.
  changes: ({ names }) => [`adds backups ${nameReplicaBucket(names.bucket)}/*`],
  backupLagMs: getLagMs,
  async prepare(cluster, fault) {
    const lagMs = getLagMs(fault)
    // Otherwise the drill's own speed would decide whether the newest backup has arrived.
    if (lagMs <= USUAL_LAG_MS) await pause(lagMs)
    const until = Date.now() - lagMs
    const { awsUrl, options } = cluster.data
    if (options.secondRegion) await replicateBackups(awsUrl, cluster.names, until)
    await HOSTS.prepare?.(cluster, fault)
  },
  async inject(cluster, fault) {
    await Promise.all([
      HOSTS.inject(cluster, fault),
      cluster.awsLink.block('operator', 'timeout', fault.id),
    ])
  },
  witness: (cluster, fault) => [
    ...HOSTS.witness(cluster, fault),
    async () => {
      const response = await cluster.awsLink.probe('operator')
      if (response.startsWith('HTTP')) throw new NotYet('KMS and S3 of the primary region respond')
      return 'the operator cannot reach KMS and S3 of the primary region'
    },
  ],
  async heal(cluster, fault) {
    await Promise.all([
      HOSTS.heal?.(cluster, fault),
      cluster.awsLink.unblock('operator', 'timeout', fault.id),
    ])
  },
}

/**
 * Makes the primary region unreachable: nodes, load balancer, KMS and S3. A repair can only fail
 * over to the second region. Needs `balancer`.
 * @param settings `lag`: the replication lag of backups, 1 s by default. Newer backups
 *   are missing in the second region (`cluster.secondRegion`), unless `check-readiness` has run since.
 * @throws {WrongInput} for an unknown setting or an invalid lag
 * @example fault: regionLost({ lag: '5min' })
 */
export const regionLost = ({ lag, ...unknown }: { readonly lag?: Duration } = {}): Fault =>
  aim(REGION_LOST, 'all', { ...unknown, ...(lag && { lagMs: parseMs(lag) }) })
