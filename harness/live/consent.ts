import { z } from 'zod'
import type { Fault } from '../drill/faults/fault.ts'
import { DURATION, formatMs, parseMs } from '../lib/time.ts'

/** The owner's consent is a KV secret that the drill's token can read, and cannot write. */

const List = z.string().transform((text) => text.split(/[\s,]+/).filter(Boolean))
const Duration = z.string().regex(DURATION, 'expected a duration such as 5min').transform(parseMs)

/** Each value is a string, as `vault kv put` writes it. */
const Consent = z.strictObject({
  by: z.string().regex(/^\P{C}{1,200}$/u, 'expected a name on one line'),
  cluster_id: z.string(),
  hosts: List,
  path: z.string(),
  faults: List,
  quorum_faults: List.default([]),
  until: z.iso.datetime({ offset: true, error: 'expected a time such as 2027-01-31T18:00:00Z' }),
  longest_outage: Duration,
  longest_drill: Duration,
  backup_within: Duration,
})

export type Consent = z.output<typeof Consent> & {
  /** The consent as it is stored, before parsing. */
  readonly written: Readonly<Record<string, string>>
}

/** What the pre-flight has found. */
export type ClusterIdentity = {
  readonly clusterId: string
  /** The fingerprints of the ssh host keys, which tell a cluster from a restored clone. */
  readonly hostKeys: readonly string[]
  /** The cluster's `path` from the project file, including the namespace. */
  readonly path: string
  /** The later of the server's time and this host's time, in milliseconds since 1970. */
  readonly now: number
}

/**
 * Reads a stored consent.
 * @throws unless the consent is for this cluster, and lasts longer than a drill
 */
export function readConsent(
  stored: unknown,
  { clusterId, hostKeys, path, now }: ClusterIdentity,
): Consent {
  const { data: consent, error } = Consent.safeParse(stored)
  if (consent === undefined) {
    const problems = error.issues.map((issue) => [...issue.path, issue.message].join(': '))
    throw new Error(`the consent is invalid: ${problems.join('; ')}`)
  }
  if (consent.cluster_id !== clusterId) {
    throw new Error(
      `the consent is for the cluster ${consent.cluster_id}, and this is ${clusterId}`,
    )
  }
  if (consent.hosts.toSorted().join() !== hostKeys.toSorted().join()) {
    throw new Error(
      `"hosts" of the consent does not name this cluster. A restore copies the cluster ID and the consent, so check that you are not connected to the wrong cluster, such as production`,
    )
  }
  if (consent.path !== path)
    throw new Error(`the consent is for the path ${consent.path}, not ${path}`)
  if (Date.parse(consent.until) < now + consent.longest_drill) {
    const length = formatMs(consent.longest_drill)
    throw new Error(
      `the consent ends at ${consent.until}, before a drill of ${length} would finish`,
    )
  }
  return { ...consent, written: stored as Consent['written'] }
}

/**
 * Checks that the consent allows the faults of a scenario, which are injected together.
 * @param nodes the size of the cluster
 * @throws if a fault is not allowed
 */
export function checkFaults(consent: Consent, faults: readonly Fault[], nodes: number): void {
  const namesOutside = (allowed: readonly string[]) =>
    faults.map(({ kind }) => kind.name).filter((name) => !allowed.includes(name))
  const [other] = namesOutside(consent.faults)
  if (other !== undefined) {
    throw new Error(
      `the consent does not allow "${other}", only ${consent.faults.join(', ') || 'none'}`,
    )
  }
  const [unnamed] = namesOutside(consent.quorum_faults)
  if (unnamed !== undefined && mayCostQuorum(faults, nodes)) {
    const affected = Math.min(nodes, countNodes(faults, nodes))
    throw new Error(
      `"${unnamed}" affects ${affected} of ${nodes} nodes, so the quorum may be lost. The consent must name it in "quorum_faults"`,
    )
  }
}

/** Whether these faults may leave less than a majority of the nodes. */
export function mayCostQuorum(faults: readonly Fault[], nodes: number): boolean {
  const affected = countNodes(faults, nodes)
  return nodes - affected <= nodes / 2
}

/** Describes the consent. `by` is not signed: anybody who can write the secret can choose it. */
export const describeConsent = ({ by }: Consent, place: string): string =>
  `the consent at ${place}, which names ${by} (not verified)`

/** Counts the nodes that the faults affect at most. Two selectors may turn out to be the same node. */
const countNodes = (faults: readonly Fault[], nodes: number): number =>
  faults
    .flatMap(({ selector }) => selector.split(','))
    .map((part) => ({ all: nodes, standbys: nodes - 1 })[part.trim()] ?? 1)
    .reduce((sum, count) => sum + count, 0)

/** Returns the command with which the owner gives a first consent, for a day. */
export function proposeConsent(place: string, subject: ClusterIdentity): string {
  const { clusterId, hostKeys, path, now } = subject
  const until = `${new Date(now + parseMs('1d')).toISOString().slice(0, 16)}:00Z`
  // Prevent shell injection: these values come from the server, and the owner runs the command.
  if (!/^[\w@./-]+$/.test(clusterId + path))
    throw new Error('the cluster ID or the mount is invalid')
  return [
    `vault kv put ${place} by=OWNER until=${until}`,
    `faults=kill quorum_faults= longest_outage=2min longest_drill=15min backup_within=1h`,
    `path=${path} cluster_id=${clusterId}`,
    `hosts=${hostKeys.join(',')}`,
  ].join(' \\\n    ')
}
