import { NotOnNode, type Place, Unsupported } from '../../../cluster/stubs/stub.ts'
import { seconds } from '../../../lib/time.ts'
import { NotYet, TimedOut, until } from '../../../lib/until.ts'
import { OFFICIAL_SERVICE } from '../../../spec/site-names.ts'
import { type Container, ignore } from '../../engine/containers.ts'
import { BALANCER_CONFIG, RELOAD_BALANCER } from '../balancer.ts'
import { type ActiveState, type LogLine, Service, type UnitStatus } from '../service.ts'
import type { HostContext } from './context.ts'

const BALANCER_UNIT = 'haproxy'

/** The load balancer stays down after a crash, and has no start limit. */
const BALANCER_POLICY = { ...OFFICIAL_SERVICE, restart: 'no', startLimitBurst: 0 } as const

/** systemd's default of `TimeoutStartSec`. */
const START_TIMEOUT_MS = seconds(90)

/** A systemd unit of one host. */
export type Unit = {
  readonly name: string
  isEnabled: boolean
  isMasked: boolean
  status(): Promise<UnitStatus>
  /** Returns false if the start limit is reached. */
  start(): Promise<boolean>
  /** Waits for readiness as with `Type=notify`. Returns false if the process exits or times out. */
  becomesReady(): Promise<boolean>
  /** @param graceSeconds until SIGKILL. Default: `TimeoutStopSec`. */
  stop(graceSeconds?: number): Promise<void>
  /** Returns false if the new configuration is rejected. */
  reload(): Promise<boolean>
  kill(signal: string): Promise<void>
  resetFailed(): Promise<void>
  /** `MemoryMax` in bytes; `undefined` is infinity. */
  memoryMax(): Promise<number | undefined>
  setMemoryMax(bytes: number | undefined): Promise<void>
  /** Returns the output of the unit's process. */
  log(range: LogRange): Promise<readonly LogLine[]>
  /** Returns the output of the unit's process, merged with systemd's lines. */
  journal(range: LogRange): Promise<readonly LogLine[]>
}

/** `tail` counts lines, and `since` is Unix time in ms. */
export type LogRange = { readonly tail?: number | undefined; readonly since?: number | undefined }

/**
 * Parses a unit name, and returns it without `.service`.
 * @throws {Unsupported} if the host has no such unit, with the entry to add to the project file
 */
export function readUnit(program: string, word: string, { site, host }: Place): string {
  const name = word.replace(/\.service$/, '')
  const own = {
    node: [site.unit],
    balancer: [BALANCER_UNIT],
    unknown: [site.unit, BALANCER_UNIT],
    operator: [],
  }[host]
  if ([...own, ...site.otherUnits].includes(name)) return name
  if (host === 'operator' && name === site.unit) throw new NotOnNode(program)
  const known = [...own, ...site.otherUnits].join(', ') || 'none'
  const asServer =
    host === 'balancer' ? '' : ` # if this unit runs the server, write "unit: ${name}"`
  throw new Unsupported(`the project declares no unit "${name}" on this host, which has ${known}`, {
    word,
    declaration: `site:\n  other-units: [${[...site.otherUnits, name].join(', ')}]${asServer}`,
  })
}

const SIGNALS = { HUP: 1, INT: 2, QUIT: 3, KILL: 9, USR1: 10, USR2: 12, TERM: 15 }

/** Normalizes a signal: `HUP`, `SIGHUP` and `1` all become `SIGHUP`. @throws {Unsupported} */
export function readSignal(word: string): string {
  const found = Object.entries(SIGNALS).find(([name, number]) =>
    [name, `SIG${name}`, String(number)].includes(word.toUpperCase()),
  )
  if (found !== undefined) return `SIG${found[0]}`
  const known = Object.keys(SIGNALS).join(', ')
  throw new Unsupported(`the signal ${word} is not supported; the signals are ${known}`, { word })
}

/** Units by container ID and unit name, so that a replaced host gets new units. */
const knownUnits = () => new Map<string, Unit>()

/** Returns a unit of the caller's host, by default its main unit. @param name from {@link readUnit} */
export async function getHostUnit(context: HostContext, name?: string): Promise<Unit> {
  const { cluster, balancer, state } = context
  const main = findMainService(context)
  const [mainName, program] = balancer ? [BALANCER_UNIT, HAPROXY] : [cluster.names.unit, SERVER]
  const wanted = name ?? mainName
  const key = `${main ? (await main.raw.inspect()).Id : 'operator'} ${wanted}`
  const unit =
    state(knownUnits).get(key) ??
    (main && wanted === mainName
      ? createProcessUnit(wanted, main, program)
      : createPlainUnit(wanted))
  state(knownUnits).set(key, unit)
  return unit
}

function findMainService({ cluster, node, balancer }: HostContext): Service | undefined {
  if (node !== undefined) return cluster.server(node)
  if (balancer === undefined) return undefined
  const { name } = cluster.container(balancer)
  return new Service(cluster.docker, name, BALANCER_UNIT, BALANCER_POLICY)
}

type Program = {
  /** The log line that stands in for the program's readiness notification to systemd. */
  readonly ready: RegExp
  reload(container: Container): Promise<boolean>
}

const SERVER: Program = {
  ready: /server started!/,
  reload: (container) => container.kill('SIGHUP').then(() => true),
}

const HAPROXY: Program = {
  ready: /Loading success/,
  async reload(container) {
    const script = `haproxy -c -q -f ${BALANCER_CONFIG} || exit\n${RELOAD_BALANCER}`
    return (await container.exec(['bash', '-c', script], { withinMs: 60_000 })).exitCode === 0
  },
}

function createProcessUnit(name: string, container: Service, program: Program): Unit {
  return {
    name,
    isEnabled: true,
    isMasked: false,
    status: () => container.status(),
    start: () => container.startWithinLimit(),
    async becomesReady() {
      const probe = async () => {
        const { Running, FinishedAt } = (await container.raw.inspect()).State
        if (!Running) return false
        const lines = await readLog(container, { since: Date.parse(FinishedAt) })
        if (lines.some(({ text }) => program.ready.test(text))) return true
        throw new NotYet('it is starting')
      }
      try {
        return await until(`${name} is ready`, probe, { withinMs: START_TIMEOUT_MS })
      } catch (error) {
        if (!(error instanceof TimedOut)) throw error
        await container.stop()
        return false
      }
    },
    stop: (graceSeconds = container.policy.timeoutStopSec) => container.stop(graceSeconds),
    reload: () => program.reload(container),
    async kill(signal) {
      await container.signal(signal).catch(ignore(409)) // already stopped
    },
    resetFailed: () => container.resetFailed(),
    memoryMax: () => container.memoryLimit(),
    setMemoryMax: (bytes) => container.limitMemory(bytes),
    log: (range) => readLog(container, range),
    async journal({ tail, since = 0 }) {
      const systemdLines = container.journal.filter(({ at }) => at.getTime() >= since)
      const lines = [...(await readLog(container, { tail, since })), ...systemdLines]
      lines.sort((a, b) => a.at.getTime() - b.at.getTime())
      return lines.slice(Math.max(0, lines.length - (tail ?? lines.length)))
    },
  }
}

async function readLog(container: Container, { tail, since = 0 }: LogRange) {
  const text = await container.timedLogs({
    ...(since > 0 && { since: (since / 1000).toFixed(3) }),
    ...(tail !== undefined && { tail }),
  })
  return [...text.matchAll(/^(\S+) (.*)$/gm)].map(([, at = '', text = '']) => {
    return { at: new Date(at), text }
  })
}

/** Creates a unit of `site.other-units`. It has no process, only a state, and starts out active. */
function createPlainUnit(name: string): Unit {
  let state: ActiveState = 'active'
  let memoryMax: number | undefined
  const become = async (next: ActiveState) => {
    state = next
  }
  return {
    name,
    isEnabled: true,
    isMasked: false,
    status: async () => ({ state, result: state === 'failed' ? 'signal' : 'success' }),
    start: () => become('active').then(() => true),
    becomesReady: async () => true,
    stop: () => become('inactive'),
    reload: async () => true,
    async kill(signal) {
      if (state !== 'active' || /HUP|USR/.test(signal)) return
      await become(/KILL|QUIT/.test(signal) ? 'failed' : 'inactive')
    },
    resetFailed: () => become(state === 'failed' ? 'inactive' : state),
    memoryMax: async () => memoryMax,
    async setMemoryMax(bytes) {
      memoryMax = bytes
    },
    log: async () => [],
    journal: async () => [],
  }
}
