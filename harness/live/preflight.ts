import { dirname } from 'node:path'
import { chooseBackup } from '../backup/choose-backup.ts'
import type { Snapshot } from '../cluster/snapshot/snapshot.ts'
import { inNewFolder } from '../cluster/snapshot/unpack.ts'
import {
  type Autopilot,
  health,
  readAutopilot,
  VaultApi,
  VaultError,
} from '../cluster/vault/api.ts'
import { runProgram } from '../lib/command.ts'
import { HttpClient } from '../lib/http.ts'
import { formatMs, seconds } from '../lib/time.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import { type ClusterEntry, getClusterEntry } from '../project/clusters.ts'
import type { Project } from '../project/project.ts'
import { NodeCount } from '../verdict/record/plan.ts'
import { type Consent, proposeConsent, readConsent } from './consent.ts'
import { SshHosts } from './ssh/hosts.ts'
import { type Claims, leadsSince } from './ssh/types.ts'
import { verifyRights } from './token-policy.ts'
import { connect, type KvPath, type LiveConnection } from './watch/preflight.ts'

/** A live cluster that has passed the pre-flight. */
export type PreflightResult = LiveConnection & {
  /** The cluster's key below `clusters`. */
  readonly name: string
  readonly entry: ClusterEntry
  /** The project without the overrides of this cluster. */
  readonly project: Project
  readonly infrastructure: SshHosts
  /** The seal type that the server reports: `shamir`, `gcpckms` and so on. */
  readonly seal: string
  /** The KV folder below which the clients write. */
  readonly folder: KvPath
  readonly consent: Consent
  /** The API path of the consent. */
  readonly consentPath: string
  /** The backup location, and the name and age of the newest snapshot. */
  readonly backups: { readonly location: string; readonly newest: string }
}

/**
 * Checks all that has to be true before a fault: rights, health, the identity of each host, the consent,
 * a recent backup, and `stop-command`. It changes nothing.
 * @throws {WrongInput} with the file, the line and a hint
 */
export async function preflight(name: string, project: Project): Promise<PreflightResult> {
  const entry = getClusterEntry(name, project)
  const infrastructure = new SshHosts(name, project)
  const { consent: place, path, namespace } = entry
  if (place === undefined || !NodeCount.safeParse(Object.keys(entry.nodes).length).success) {
    throw new WrongInput(
      `${project.citeKey(['clusters', name])}: a live drill needs "consent", and all 1, 3 or 5 "nodes": see docs/own-cluster.md`,
    )
  }
  const connection = await connect(name, project)
  const { step, locate, clusterId, token } = connection
  const api = connection.api.withToken(token.current)
  const folder = await step('path', () => locate(path))
  const ofConsent = await step('consent', () => locate(place))
  await step(undefined, () => verifyRights(api, folder, ofConsent))
  const claims = await step('nodes', () => readClaims(connection))
  const hostKeys = await step('ssh', () => infrastructure.identify(claims))
  const consentPath = `${ofConsent.mount}data/${ofConsent.path}`
  const consent = await step('consent', async () => {
    const now = await readLaterClock(api)
    const subject = { clusterId, hostKeys, path: `${folder.mount}${folder.path}`, now }
    const stored = await readStoredConsent(api, consentPath)
    if (stored !== undefined) return readConsent(stored, subject)
    const command = proposeConsent(namespace ? `-namespace=${namespace} ${place}` : place, subject)
    throw new Error(
      `${entry.address} has no consent. Give its owner docs/own-cluster.md and this command, to check and adjust:\n  ${command}`,
    )
  })
  const lookUp = () => api.call<{ data: Lifetime }>('GET', 'auth/token/lookup-self')
  await step(undefined, async () => checkLifetime((await lookUp()).data, consent.longest_drill))
  const location = entry.backups ?? project.backups.location
  const newest = await step('backups', () =>
    inNewFolder(async (temporary) => {
      const backup = await chooseBackup(location, temporary, project.backups)
      return checkBackup(backup, folder.mountId, consent, Date.now())
    }),
  )
  await step('stop-command', () => runStopCommand(entry, project))
  const found = { folder, consent, consentPath, backups: { location, newest }, seal: claims.seal }
  return { ...connection, name, entry, project, infrastructure, ...found }
}

/** Reads the consent, or `undefined` if there is none. @throws while the cluster does not serve */
export async function readStoredConsent(api: VaultApi, path: string): Promise<unknown> {
  try {
    return (await api.call<{ data: { data: unknown } }>('GET', path, { withinMs: 2000 })).data.data
  } catch (error) {
    // A plain 404 means "no consent". A 404 with a message is a mount missing during a restore.
    if (error instanceof VaultError && error.status === 404 && error.errors.length === 0)
      return undefined
    throw error
  }
}

/** Runs the user's `stop-command`. @throws if the command fails, or takes more than 30 s */
export async function runStopCommand(entry: ClusterEntry, { file = '.' }: Project): Promise<void> {
  const command = entry['stop-command']
  if (command === undefined) return
  await runProgram('sh', ['-c', command], { cwd: dirname(file), withinMs: seconds(30) }).catch(
    () => {
      throw new Error('stop-command has failed') // its output may have a secret
    },
  )
}

async function readClaims(connection: LiveConnection): Promise<Claims> {
  const { clusterId, token } = connection
  const api = connection.api.withToken(token.current)
  const nodes = Object.entries(connection.nodes).map(async ([node, endpoint]) => {
    const ofNode = new VaultApi(node, new HttpClient(endpoint, { keepAlive: false }))
    const state = await health(ofNode).catch((error) => `unreachable (${error.message})`)
    if (state !== 'leader' && state !== 'standby') throw new Error(`${node} is ${state}`)
    const leader = await ofNode.call<object>('GET', 'sys/leader')
    return [node, leadsSince(leader)] as const
  })
  const claimed = await Promise.all(nodes)
  type Raft = { data: { config: { servers: readonly { address: string }[] } } }
  const { servers } = (await api.call<Raft>('GET', 'sys/storage/raft/configuration')).data.config
  const peers = servers.map(({ address }) => address)
  const { type: seal } = await api.call<{ type: string }>('GET', 'sys/seal-status')
  const claims = { clusterId, seal, peers, leadsSince: Object.fromEntries(claimed) }
  return checkClaims(claims, await readAutopilot(api))
}

/** @throws unless the listed nodes are all Raft peers, are healthy voters, and have one leader */
export function checkClaims(claims: Claims, { healthy, voters, unhealthy }: Autopilot): Claims {
  const { peers } = claims
  const claimed = Object.values(claims.leadsSince)
  if (peers.length !== claimed.length) {
    throw new Error(`"nodes" lists ${claimed.length}, and the Raft peers are ${peers.join(', ')}`)
  }
  if (!healthy || voters.length !== peers.length) {
    throw new Error(
      `not all nodes are healthy voters: ${unhealthy.join(', ') || `${voters.length} vote`}`,
    )
  }
  if (claimed.filter((since) => since !== '').length !== 1) {
    throw new Error('the nodes do not have exactly one leader')
  }
  return claims
}

/** Returns the later of this host's and the server's time, so a slow clock cannot extend a consent. */
async function readLaterClock({ http }: VaultApi): Promise<number> {
  const { headers } = await http.send({ method: 'GET', path: '/v1/sys/health', withinMs: 5000 })
  return Math.max(Date.now(), Date.parse(headers.date ?? '') || 0)
}

type Lifetime = { readonly ttl: number; readonly expire_time: string | null }

/** Checks that the token outlives a drill without a renewal, which a restore would undo. */
export function checkLifetime({ ttl, expire_time }: Lifetime, drillMs: number): void {
  if (expire_time === null || seconds(ttl) > drillMs) return
  throw new Error(
    `the token expires in ${formatMs(seconds(ttl))}, and a drill may take ${formatMs(drillMs)}; renew it`,
  )
}

type Backup = {
  readonly name: string
  readonly snapshot: Pick<Snapshot, 'problem' | 'savedAt'> & {
    readonly mounts: readonly { readonly id: string }[]
  }
}

/**
 * Returns the name and age of the newest backup.
 * @param now in milliseconds since 1970
 * @throws unless the backup is valid, recent, and has the mount of this cluster
 */
export function checkBackup(
  { name, snapshot }: Backup,
  mountId: string,
  consent: Consent,
  now: number,
): string {
  const refuse = (is: string): never => {
    throw new Error(`the newest backup, ${name}, is ${is}`)
  }
  if (snapshot.problem !== undefined) refuse(snapshot.problem)
  if (!snapshot.mounts.some(({ id }) => id === mountId)) refuse('of another cluster')
  const ageMs = now - Date.parse(snapshot.savedAt ?? '')
  if (Number.isNaN(ageMs)) refuse('of unknown age')
  if (ageMs < -seconds(60)) refuse('dated in the future')
  if (!(ageMs <= consent.backup_within)) {
    refuse(`${formatMs(ageMs)} old, and the consent allows ${formatMs(consent.backup_within)}`)
  }
  return `${name}, ${formatMs(Math.max(0, ageMs))} old`
}
