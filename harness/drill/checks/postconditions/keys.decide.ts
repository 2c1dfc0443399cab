import { KEY_SHARES_SECRET } from '../../../cluster/aws/aws.ts'
import type { Snapshot } from '../../../cluster/snapshot/snapshot.ts'
import { Secret } from '../../../lib/secret.ts'
import { NotYet } from '../../../lib/until.ts'
import { Unchecked } from '../check.ts'

export type Shares = readonly Secret[]
type Accepts = (shares: Shares) => Promise<boolean>

/** The term of the barrier key must have risen. */
export function barrierKeyNew(before: number, term: number): string {
  if (term <= before) throw new Error(`new data is still encrypted with key ${term}`)
  return `key ${term} has replaced key ${before}`
}

/** Extracts key shares (33 bytes, in base64 or hex) from text of any format. */
export function parseShares(text: string): Shares {
  const found = text.match(/\b[0-9a-f]{66}\b|(?<![\w+/])[A-Za-z0-9+/]{44}(?![\w+/])/g)
  return (found ?? []).map((share) => new Secret(share))
}

/** Returns the valid shares: the stored ones after an earlier rotation, else the initial ones. */
export async function findValidShares(stored: Shares, first: Shares, accepts: Accepts) {
  for (const shares of [stored, first]) if (await accepts(shares)) return shares
  throw new Error('an earlier rotation has not stored its shares')
}

/** The old shares must be refused, and newly stored ones must be accepted. */
export async function sharesRotated(
  { stored, old }: { stored: Shares; old: Shares },
  { accepts, readStored }: { accepts: Accepts; readStored: () => Promise<Shares> },
): Promise<string> {
  if (await accepts(old)) throw new Error('the old shares still generate a root token')
  const now = await readStored()
  // No new shares were stored. Key holders may have them, so this does not prove a failure.
  if (now[0]?.reveal() === stored[0]?.reveal()) {
    throw new Unchecked(
      `the old shares are refused, but ${KEY_SHARES_SECRET} in Secrets Manager has no new ones to try`,
    )
  }
  if (!(await accepts(now))) throw new Error(`the new shares in ${KEY_SHARES_SECRET} are refused`)
  return 'refused; the new ones generate a root token'
}

/** Returns the KMS keys in the leader's response to a snapshot request. */
export function parseSealKeys(status: number, snapshot: Pick<Snapshot, 'seal' | 'problem'>) {
  if (status !== 200) throw new NotYet(`the leader returned ${status} for a snapshot`)
  const { seal, problem } = snapshot
  if (problem !== undefined) throw new NotYet(`the leader returned ${problem}`)
  return seal?.keyIds ?? []
}

/** Checks that the seal uses at least one KMS key, and none of its previous keys. */
export function sealKeysReplaced(before: readonly string[], now: readonly string[]): void {
  if (now.length === 0) throw new Error('the seal has no KMS key')
  const kept = now.find((key) => before.includes(key))
  if (kept) throw new Error(`the root key is still encrypted with ${kept}`)
}

/** Checks that a region's alias points to a key of the seal. `keys` are ARNs of another region. */
export function aliasFollows(keys: readonly string[], region: string, target: string | undefined) {
  if (keys.some((key) => key.endsWith(`/${target}`))) return
  throw new Error(
    `the alias in ${region} points to ${target}, so a failover would seal with that key`,
  )
}

/** A key whose deletion was cancelled is still disabled, so only `Enabled` counts. */
export function kmsKeyEnabled(alias: string, state: string | undefined): string {
  if (state !== 'Enabled') throw new Error(`the key is in the state ${state}`)
  return alias
}

/** The servers must have logged a root token generation since the earlier log was read. */
export function rootTokenGenerated(earlierLog: string, log: string): string {
  const count = (log: string) => log.match(/\broot generation finished\b/g)?.length ?? 0
  if (count(log) > count(earlierLog)) return 'the leader has logged it'
  if (!/\[INFO\]|"@level":"info"/.test(log)) throw new Unchecked('the check needs log_level "info"')
  throw new Error('no server has logged a completed root token generation')
}

/** The unsealing server must accept the token of each node. */
export async function sealTokensAccepted(
  nodes: readonly string[],
  isAccepted: (node: string) => Promise<boolean>,
): Promise<string> {
  for (const node of nodes) {
    if (!(await isAccepted(node)))
      throw new Error(`the unsealing server refuses the token of ${node}`)
  }
  return nodes.join(', ')
}
