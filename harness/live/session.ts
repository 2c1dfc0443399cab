import { randomBytes } from 'node:crypto'
import { listLocation } from '../backup/locations/locations.ts'
import type { BackupFile } from '../cluster/backups.ts'
import type { Plan } from '../drill/record/plan.ts'
import { findChangedInput } from '../drill/runner.ts'
import { seconds } from '../lib/time.ts'
import { describeLastSeen, pause, until } from '../lib/until.ts'
import type { PreflightResult } from './preflight.ts'
import { removeSecrets, sendHeartbeats } from './secrets.ts'
import { buildEnvironment } from './shell-input.ts'
import type { LiveSession } from './ssh/types.ts'
import { supervise } from './stop-conditions.ts'
import { onAbort, StopSwitch } from './stop-switch.ts'

/** After a stop, the clean-up waits this long for writes that TCP retransmits after a partition. */
const LATE_WRITES_MS = seconds(15)

/**
 * Locks a cluster for one confirmed scenario, and watches the stop conditions until `leave`.
 * @param faults the names of the faults that the hosts will accept
 * @throws {WrongInput} if another drill runs there
 */
export async function enter(
  cleared: PreflightResult,
  plan: Plan,
  faults: readonly string[],
  interrupt: AbortSignal,
) {
  const { name, folder, consent, infrastructure, step, backups } = cleared
  const time = new Date().toISOString().slice(0, 19).replaceAll(/[-:]/g, '').toLowerCase()
  const id = `drill-${time}-${randomBytes(4).toString('hex')}`
  const token = cleared.token.current
  const ended = new AbortController()
  const stop = new StopSwitch()
  stop.followProcess(interrupt)
  // `interrupt` fires only once. After a lost terminal, SIGTERM must still end the repair.
  onAbort(interrupt, () =>
    process.once('SIGTERM', () => stop.byPerson('the process has received SIGTERM')),
  )
  const { product, version, cluster: options } = plan
  const api = cleared.api.withToken(token)
  const begun = Date.now()
  const listSince = async (since: number): Promise<BackupFile[]> =>
    (await listLocation(backups.location, cleared.project.backups))
      .filter(({ at }) => at >= since)
      .map(({ name, at, bytes = 0, open }) => ({ name, atSeconds: at / 1000, bytes, open }))
  const session: LiveSession = {
    data: { run: id, product, version, options, clientsToken: token, awsUrl: '' },
    endpoints: { ...cleared.nodes, balancer: cleared.endpoint },
    faults,
    // Give the hosts 10 s more, so that the drill times out first and can report the reason.
    longestMs: consent.longest_drill + seconds(10),
    clientPath: `${folder.mount}data/${folder.path}/${id}/`,
    backups: {
      mountId: folder.mountId,
      location: backups.location,
      // Object stores truncate timestamps to whole seconds.
      listNew: async () => (await listSince(begun - 1000)).toReversed(),
      listAll: () => listSince(0),
    },
    environment: buildEnvironment(cleared.entry, process.env),
    stop,
    checkInputs() {
      const changed = findChangedInput(plan)
      if (changed !== undefined)
        stop.automatically(`${changed} has changed since the plan was confirmed`)
    },
    async end(events) {
      ended.abort()
      await heartbeats
      if (stop.signal.aborted) await pause(LATE_WRITES_MS)
      const remove = () => removeSecrets(api, folder, id)
      const wait = { withinMs: seconds(20), everyMs: 1000 }
      await until('the test secrets are removed', remove, wait).catch((error) => {
        const why = `${describeLastSeen(error)}; run "vault-drill heal ${name}"`
        events.add({ type: 'left-behind', path: `${folder.mount}${folder.path}/${id}/`, why })
      })
    },
  }
  const cluster = await step('ssh', () => infrastructure.enter(session))
  const heartbeats = sendHeartbeats(api, folder, id, ended.signal)
  const isOver = AbortSignal.any([stop.noFurtherFault, ended.signal])
  void supervise(cleared, cluster, (why) => stop.automatically(why), isOver)
  return cluster
}
