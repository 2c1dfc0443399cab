import { randomBytes } from 'node:crypto'
import { resolve } from 'node:path'
import { sourcesOf } from '../backup/locations/locations.ts'
import type { Cluster } from '../cluster/cluster.ts'
import type { BackupFile } from '../cluster/guest.ts'
import type { Visit } from '../cluster/infrastructure.ts'
import { findChanged, isReadAgain } from '../lib/code-version.ts'
import { seconds } from '../lib/time.ts'
import { lastSeen, pause, until } from '../lib/until.ts'
import type { Job } from '../run/run.ts'
import type { Cleared } from './preflight.ts'
import { keepSecrets, removeSecrets } from './secrets.ts'
import { supervise } from './stop-conditions.ts'

/** A stop ends a partition just before the clean-up. TCP still delivers the writes that it has held back. */
const LATE_WRITES_MS = seconds(15)

/**
 * Enters a cluster for one confirmed scenario, and watches the stop conditions until it is left.
 * @returns `signal` aborts when the drill has to stop, with the reason
 * @throws {WrongInput} if another drill runs there
 */
export async function enter(
  cleared: Cleared,
  { plan, scenario }: Job,
  interrupt: AbortSignal,
): Promise<{ readonly cluster: Cluster; readonly signal: AbortSignal }> {
  const { name, folder, consent, infrastructure, step, backups } = cleared
  const time = new Date().toISOString().slice(0, 19).replaceAll(/[-:]/g, '').toLowerCase()
  const id = `drill-${time}-${randomBytes(4).toString('hex')}`
  const token = cleared.token.current
  const [stopped, ended] = [new AbortController(), new AbortController()]
  const signal = AbortSignal.any([interrupt, stopped.signal])
  const stop = (why: string) => stopped.abort(new Error(`stopped because ${why}`))
  const { product, version, cluster: options } = plan
  const tokens = { rootToken: token, clientsToken: token, keys: [] }
  const api = cleared.api.withToken(token)
  const begun = Date.now()
  const visit: Visit = {
    data: { run: id, product, version, options, ...tokens, awsUrl: '' },
    endpoints: { ...cleared.nodes, balancer: cleared.endpoint },
    faults: [scenario.fault ?? []].flat().map(({ kind }) => kind.name),
    // The drill's own limit comes first, because it can say why it has stopped.
    longestMs: consent.longest_drill + seconds(10),
    clientPath: `${folder.mount}data/${folder.path}/${id}/`,
    mountId: folder.mountId,
    backups: { location: backups.location, listNew: () => listSince(begun, cleared) },
    environment: environmentOf(cleared),
    signal,
    stop,
    checkInputs() {
      const inputs = Object.entries(plan.run?.inputs ?? {}).filter(([input]) => isReadAgain(input))
      const changed = findChanged(Object.fromEntries(inputs))
      if (changed !== undefined) stop(`${changed} has changed since the plan was confirmed`)
    },
    async end(events) {
      ended.abort()
      await heartbeats
      if (signal.aborted) await pause(LATE_WRITES_MS)
      const remove = () => removeSecrets(api, folder, id)
      await until('its secrets are removed', remove, {
        withinMs: seconds(20),
        everyMs: 1000,
      }).catch((error) => {
        const why = `${lastSeen(error)}; run "./drill heal ${name}"`
        events.add({ type: 'left-behind', path: `${folder.mount}${folder.path}/${id}/`, why })
      })
    },
  }
  const cluster = await step(infrastructure.target.name, () => infrastructure.enter(visit))
  const heartbeats = keepSecrets(api, folder, id, ended.signal)
  const isInProcedure = () => cluster.guest?.isInProcedure === true
  void supervise(cleared, cluster, {
    isInProcedure,
    stop,
    signal: AbortSignal.any([signal, ended.signal]),
  })
  return { cluster, signal }
}

/** The user's own, which leads to this cluster. Procedures use the person's token, never the drill's. */
function environmentOf({ entry }: Cleared): NodeJS.ProcessEnv {
  const ca = entry.ca && resolve(entry.ca)
  const isOfDrill = entry['token-command'] === undefined
  const others = /^(VAULT|BAO)_(ADDR|AGENT_ADDR|PROXY_ADDR|NAMESPACE)$/
  const inherited = Object.entries(process.env).filter(
    ([name]) => !others.test(name) && !(isOfDrill && name === 'VAULT_TOKEN'),
  )
  // The CLI of OpenBao reads these too, while it has no BAO_ADDR.
  return {
    ...Object.fromEntries(inherited),
    VAULT_ADDR: entry.address,
    ...(ca && { VAULT_CACERT: ca }),
  }
}

async function listSince(since: number, { backups, project }: Cleared): Promise<BackupFile[]> {
  const sources = await sourcesOf(backups.location, project.backups)
  return sources
    .filter(({ at }) => at >= since - 1000) // a store has whole seconds
    .toReversed()
    .map(({ name, at, bytes = 0, open }) => {
      return { name, atSeconds: at / 1000, bytes, open }
    })
}
