import { compareVersions } from '../../../cluster/vault/products.ts'
import { NotYet } from '../../../lib/until.ts'
import { Unchecked } from '../check.ts'
import type { ProcedureRun } from './condition.ts'

type ByNode<T> = ReadonlyMap<string, T>
type Certificates = ByNode<{ fingerprint: string; problem?: string | undefined } | undefined>

const joinNames = (nodes: Iterable<[string, unknown]>) =>
  [...nodes].map(([node]) => node).join(', ')

/** Each server must have started since the procedure began. @param starts in ISO 8601 */
export function nodesRestarted(begunMs: number, starts: ByNode<string | undefined>): string {
  const old = [...starts].filter(([, start = '']) => !(Date.parse(start) >= begunMs))
  if (old.length > 0) throw new Error(`these servers were not restarted: ${joinNames(old)}`)
  return joinNames(starts)
}

/** A period in which each probe found a node down or sealed, in milliseconds. */
export type Downtime = { readonly node: string; readonly from: number; to: number }

/** Checks that the nodes that were down at the same time were always a minority. */
export function quorumKept(nodes: readonly string[], downtimes: readonly Downtime[]): string {
  const listDownAt = (at: number) =>
    nodes.filter((node) => downtimes.some((it) => it.node === node && it.from <= at && at <= it.to))
  const [out = []] = downtimes
    .map(({ from }) => listDownAt(from))
    .sort((a, b) => b.length - a.length)
  if (out.length < nodes.length / 2) return `at most ${out.length} of ${nodes.length} were down`
  throw new Error(`the quorum was lost: ${out.join(', ')} were down or sealed at the same time`)
}

/**
 * Checks whether the disks were created before (`old`) or during (`new`) the procedure.
 * @param births creation times in whole seconds; 0 if unknown
 */
export function disksAre(wanted: 'new' | 'old', begunMs: number, births: ByNode<number>): string {
  if (![...births.values()].every(Boolean)) {
    throw new Unchecked('the file system does not say when a file was created')
  }
  const classifyAge = (birth: number) => (birth < Math.floor(begunMs / 1000) ? 'old' : 'new')
  const wrong = [...births].filter(([, birth]) => classifyAge(birth) !== wanted)
  if (wrong.length === 0) return joinNames(births)
  const verb = wanted === 'new' ? 'have' : 'have lost'
  throw new Error(`these nodes ${verb} their old data: ${joinNames(wrong)}`)
}

/**
 * Returns the nodes that the procedure's variable `node` names. Returns none for a repair, because
 * the fault's own probes check those nodes.
 */
export const namedNodes = ({ values, isRepair }: Pick<ProcedureRun, 'values' | 'isRepair'>) =>
  isRepair ? [] : (values.node ?? '').split(' ').filter(Boolean)

/** Removes the package revision (the `-1` of 2.0.1-1), which the server does not report. */
export const stripPackageRevision = (version: string | undefined) => version?.replace(/-\d+$/, '')

type Goal = { wanted: string | undefined; direction: 1 | -1; before: readonly string[] }

/** All nodes must run `wanted`. If that is unset, any change of version in `direction` counts. */
export function versionInstalled({ wanted, direction, before }: Goal, now: ByNode<string>): string {
  const [version = '', ...others] = new Set(now.values())
  const isRight = wanted
    ? version === wanted
    : before.some((old) => Math.sign(compareVersions(version, old)) === direction)
  if (isRight && others.length === 0) return version
  throw new NotYet([...now].map(([node, its]) => `${node} runs ${its}`).join(', '))
}

/** At least one node must present a new certificate, and clients must trust each new one. */
export function certificateRenewed(before: Certificates, after: Certificates): string {
  const renewed = [...after].filter(([node, now]) => {
    const old = before.get(node)
    return now && old && now.fingerprint !== old.fingerprint
  })
  if (renewed.length === 0)
    throw new NotYet(`no new certificate is presented by ${joinNames(after)}`)
  for (const [node, now] of renewed) {
    if (now?.problem) throw new NotYet(`clients reject the certificate of ${node}: ${now.problem}`)
  }
  return joinNames(renewed)
}
