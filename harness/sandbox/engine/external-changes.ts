import { createInterface } from 'node:readline'
import type { Readable } from 'node:stream'
import type Dockerode from 'dockerode'
import { getErrorMessage } from '../../lib/error-message.ts'
import { Container, ignore } from './containers.ts'
import { isOomKill } from './oom-kill.ts'
import { RUN } from './sweep.ts'

const SIGKILL = 9

/** An event of the engine. With `signal`, only a `kill` event with that signal matches. */
type Effect = { readonly event: string; readonly signal?: number }

/** Docker resumes a paused container to deliver its stop signal or SIGKILL. */
const RESUME: Effect = { event: 'unpause' }
const RESUMING_SIGNALS = ['SIGTERM', 'SIGKILL']

/** The container's stop signal, then SIGKILL after the grace period. */
const STOP: readonly Effect[] = [{ event: 'kill' }, RESUME, { event: 'kill', signal: SIGKILL }]

/** The events that the engine emits for each kind of request that changes a container. */
const EFFECTS: Readonly<Record<string, readonly Effect[]>> = {
  start: [{ event: 'start' }],
  kill: [{ event: 'kill' }],
  stop: STOP,
  restart: [...STOP, { event: 'start' }],
  pause: [{ event: 'pause' }],
  unpause: [{ event: 'unpause' }],
  update: [{ event: 'update' }],
  exec: [{ event: 'exec_create' }],
  archive: [{ event: 'extract-to-dir' }],
  DELETE: [{ event: 'kill' }, { event: 'destroy' }],
}

/** Verbs for messages such as "another process paused vault-2". */
const ACTS: Readonly<Record<string, string>> = {
  start: 'started',
  kill: 'sent a signal to',
  pause: 'paused',
  unpause: 'resumed',
  exec_create: 'ran a command in',
  'extract-to-dir': 'copied files into',
  destroy: 'removed',
  update: 'changed the limits of',
  rename: 'renamed',
}

/** The label of a container that may exit in any way, and that Docker may restart. */
export const APPLICATION_LABEL = 'vault-drill.application'

/** An event can arrive some time after the request that caused it. */
const LATE_MS = 10_000

type Expected = Effect & { readonly container: string; until: number }
const expectedBy = new WeakMap<Dockerode, Expected[]>()

/** Records this client's requests, so that their events are not reported as external changes. */
export function rememberRequests(docker: Dockerode): void {
  const expected: Expected[] = []
  expectedBy.set(docker, expected)
  const { modem } = docker
  const dial = modem.dial.bind(modem)
  modem.dial = (
    request: { path: string; method: string; options?: { signal?: string } },
    callback: (...of: unknown[]) => void,
  ) => {
    const [, container = '', verb = request.method] =
      /^\/containers\/([^/?]+)(?:\/(\w+))?/.exec(request.path) ?? []
    const effects = request.method === 'GET' ? [] : (EFFECTS[verb] ?? [])
    const resumes = verb === 'kill' && RESUMING_SIGNALS.includes(request.options?.signal ?? '')
    const ours = [...effects, ...(resumes ? [RESUME] : [])].map((each) => ({
      ...each,
      container,
      until: Number.POSITIVE_INFINITY,
    }))
    expected.push(...ours)
    dial(request, (...of: unknown[]) => {
      for (const each of ours) each.until = performance.now() + LATE_MS
      callback(...of)
    })
  }
}

/** Whether this client caused the event. Consumes the match, so that a repeat counts as external. */
function consumeExpectedEvent(docker: Dockerode, { Action, Actor }: DockerEvent): boolean {
  const expected = expectedBy.get(docker) ?? []
  const now = performance.now()
  const open = expected.filter(({ until }) => until > now)
  const sent = Number(Actor.Attributes.signal) // Podman omits the signal
  const found = open.findIndex(({ container, event, signal }) => {
    const isSameSignal = signal === undefined || signal === sent || Number.isNaN(sent)
    return Action.split(':')[0] === event && isSameSignal && isAbout(Actor, container)
  })
  if (found >= 0) open.splice(found, 1)
  expected.splice(0, expected.length, ...open)
  return found >= 0
}

const isAbout = ({ ID, Attributes }: DockerEvent['Actor'], container: string): boolean =>
  [ID, Attributes.name].includes(container)

/** Drops the kill events still expected for a container that exited: no SIGKILL will follow. */
function forgetKills(docker: Dockerode, { Actor }: DockerEvent): void {
  const expected = expectedBy.get(docker) ?? []
  const others = expected.filter(({ container, event }) => {
    return event !== 'kill' || !isAbout(Actor, container)
  })
  expected.splice(0, expected.length, ...others)
}

type DockerEvent = {
  readonly Type: 'container' | 'network'
  /** For example `kill`, or `exec_create: vault status`. */
  readonly Action: string
  readonly Actor: { readonly ID: string; readonly Attributes: Readonly<Record<string, string>> }
}

/**
 * Reports external changes to the containers and the network of a run.
 * @param run the value of the run label; the network is named `drill-<run>`
 * @returns a function that stops watching
 */
export async function watchExternalChanges(
  docker: Dockerode,
  run: string,
  report: (act: string) => void,
): Promise<() => void> {
  const stream = await docker.getEvents({ filters: { type: ['container', 'network'] } })
  /** The signals that each container has received since it started, by container ID. */
  const signals = new Map<string, readonly number[]>()
  /**
   * Until when an exit counts as under a memory limit, by container ID. Any other OOM kill means that
   * the host ran out of memory. A kill can be reported after the limit was lifted.
   */
  const limitedUntil = new Map<string, number>()

  const describeContainerChange = async (event: DockerEvent): Promise<string | undefined> => {
    const { ID, Attributes } = event.Actor
    const [action = '', command = ''] = event.Action.split(/: (.*)/s)
    if (Attributes[RUN] !== run) return undefined
    if (Attributes[APPLICATION_LABEL] && (action === 'start' || action === 'die')) return undefined
    const name = (Attributes.name ?? '').replace(`drill-${run}-`, '')
    const sent = signals.get(ID) ?? []
    if (action === 'kill') signals.set(ID, [...sent, Number(Attributes.signal)])
    const hadLimit = limitedUntil.get(ID) === Number.POSITIVE_INFINITY
    if (action === 'update') {
      const hasLimit = (await new Container(docker, ID).memoryLimit()) !== undefined
      if (hasLimit) limitedUntil.set(ID, Number.POSITIVE_INFINITY)
      else if (hadLimit) limitedUntil.set(ID, performance.now() + LATE_MS)
    }
    if (action === 'start') {
      signals.delete(ID)
      if (!hadLimit) limitedUntil.delete(ID)
    }
    if (action === 'die') {
      forgetKills(docker, event)
      const exitCode = Number(Attributes.exitCode)
      const isLimited = performance.now() < (limitedUntil.get(ID) ?? 0)
      if (isOomKill({ exitCode, signals: sent, isLimited })) return undefined
      // A process killed by a signal has the exit code 128 + signal.
      const signal = exitCode - 128
      // Check whether a signal sent through the engine explains the exit. Any exit code matches NaN
      // (Podman omits the signal) and SIGKILL (a hung process reports no exit code).
      const isKnown = sent.some((each) => [signal, SIGKILL, Number.NaN].includes(each))
      return signal > 0 && !isKnown ? `killed ${name}` : undefined
    }
    const act = ACTS[action]
    if (act === undefined || consumeExpectedEvent(docker, event)) return undefined
    return `${act} ${name}${command && `: ${command.trim().slice(0, 80)}`}`
  }

  /**
   * Describes an external network disconnect. Docker also emits `disconnect` when a container exits
   * (since version 23, before `die`), but such a container still lists the network.
   */
  async function describeNetworkChange({
    Action,
    Actor,
  }: DockerEvent): Promise<string | undefined> {
    const { name = '', container = '' } = Actor.Attributes
    if (name !== `drill-${run}` || Action !== 'disconnect') return undefined
    const seen = await docker.getContainer(container).inspect().catch(ignore(404))
    if (seen === undefined || name in seen.NetworkSettings.Networks) return undefined
    return `disconnected ${seen.Name.replace(`/drill-${run}-`, '')} from the network`
  }

  let isWatching = true
  const follow = async () => {
    for await (const line of createInterface({ input: stream })) {
      const event: DockerEvent = JSON.parse(line)
      const isNetwork = event.Type === 'network'
      const act = await (isNetwork ? describeNetworkChange(event) : describeContainerChange(event))
      if (act !== undefined && isWatching) report(`another process ${act}`)
    }
  }
  const lost = (why: string) => {
    if (isWatching)
      report(`vault-drill can no longer detect external changes to the containers: ${why}`)
  }
  follow().then(
    () => lost('Docker sends no more events'),
    (error) => lost(getErrorMessage(error)),
  )
  return () => {
    isWatching = false
    ;(stream as Readable).destroy()
  }
}
