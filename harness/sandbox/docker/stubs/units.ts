import { buffer } from 'node:stream/consumers'
import { NotOnNode, type Place, Unsupported } from '../../../cluster/stubs/stub.ts'
import { seconds } from '../../../lib/time.ts'
import { NotYet, TimedOut, until } from '../../../lib/until.ts'
import { OFFICIAL_SERVICE } from '../../../verdict/record/plan.ts'
import { type Container, ignore, unframe } from '../../engine/containers.ts'
import { BALANCER_CONFIG, RELOAD_BALANCER } from '../balancer.ts'
import { type ActiveState, type LogLine, Service, type UnitStatus } from '../service.ts'
import type { Context } from './context.ts'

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
  /** `false`: the start limit refused it. */
  start(): Promise<boolean>
  /** Whether it has reported that it is ready after a start, as `Type=notify` waits for. */
  becomesReady(): Promise<boolean>
  /** @param graceSeconds until SIGKILL. Default: `TimeoutStopSec`. */
  stop(graceSeconds?: number): Promise<void>
  /** `false`: the new configuration was refused. */
  reload(): Promise<boolean>
  kill(signal: string): Promise<void>
  resetFailed(): Promise<void>
  /** `MemoryMax` in bytes; `undefined` is infinity. */
  memoryMax(): Promise<number | undefined>
  setMemoryMax(bytes: number | undefined): Promise<void>
  /** What its process has logged. */
  log(range: LogRange): Promise<readonly LogLine[]>
  /** The same, with the lines of systemd. */
  journal(range: LogRange): Promise<readonly LogLine[]>
}

/** @param since in milliseconds since 1970 */
export type LogRange = { readonly tail?: number | undefined; readonly since?: number | undefined }

/**
 * The name of a unit that this host has, without `.service`.
 * @throws {Unsupported} with the declaration for the project file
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
  const asServer = host === 'balancer' ? '' : ` # if it is the server's, write "unit: ${name}"`
  throw new Unsupported(`the project declares no unit "${name}" on this host, which has ${known}`, {
    word,
    declaration: `site:\n  other-units: [${[...site.otherUnits, name].join(', ')}]${asServer}`,
  })
}

const SIGNALS = { HUP: 1, INT: 2, QUIT: 3, KILL: 9, USR1: 10, USR2: 12, TERM: 15 }

/** `SIGHUP` for `HUP`, `SIGHUP` and `1`. @throws {Unsupported} */
export function readSignal(word: string): string {
  const found = Object.entries(SIGNALS).find(([name, number]) =>
    [name, `SIG${name}`, String(number)].includes(word.toUpperCase()),
  )
  if (found !== undefined) return `SIG${found[0]}`
  const known = Object.keys(SIGNALS).join(', ')
  throw new Unsupported(`the signal ${word} is not supported; the signals are ${known}`, { word })
}

/** By the ID of a host's container and the unit's name, so that a replaced host has new units. */
const knownUnits = () => new Map<string, Unit>()

/** A unit of the caller's host. @param name from {@link readUnit}. Default: the host's main unit. */
export async function unitOf(context: Context, name?: string): Promise<Unit> {
  const { cluster, balancer, state } = context
  const main = mainServiceOf(context)
  const [mainName, program] = balancer ? [BALANCER_UNIT, HAPROXY] : [cluster.names.unit, SERVER]
  const wanted = name ?? mainName
  const key = `${main ? (await main.raw.inspect()).Id : 'operator'} ${wanted}`
  const unit =
    state(knownUnits).get(key) ??
    (main && wanted === mainName ? processUnit(wanted, main, program) : plainUnit(wanted))
  state(knownUnits).set(key, unit)
  return unit
}

function mainServiceOf({ cluster, node, balancer }: Context): Service | undefined {
  if (node !== undefined) return cluster.server(node)
  if (balancer === undefined) return undefined
  const { name } = cluster.container(balancer)
  return new Service(cluster.docker, name, BALANCER_UNIT, BALANCER_POLICY)
}

type Program = {
  /** What it logs where it notifies systemd. */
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

function processUnit(name: string, container: Service, program: Program): Unit {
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
      await container.signal(signal).catch(ignore(409)) // it does not run
    },
    resetFailed: () => container.resetFailed(),
    memoryMax: () => container.memoryLimit(),
    setMemoryMax: (bytes) => container.limitMemory(bytes),
    log: (range) => readLog(container, range),
    async journal({ tail, since = 0 }) {
      const ofSystemd = container.journal.filter(({ at }) => at.getTime() >= since)
      const lines = [...(await readLog(container, { tail, since })), ...ofSystemd]
      lines.sort((a, b) => a.at.getTime() - b.at.getTime())
      return lines.slice(Math.max(0, lines.length - (tail ?? lines.length)))
    },
  }
}

async function readLog({ raw }: Container, { tail, since = 0 }: LogRange) {
  const framed = await raw.logs({
    stdout: true,
    stderr: true,
    timestamps: true,
    ...(since > 0 && { since: (since / 1000).toFixed(3) }),
    ...(tail !== undefined && { tail }),
  })
  const text = String(await buffer(unframe([framed])))
  return [...text.matchAll(/^(\S+) (.*)$/gm)].map(([, at = '', text = '']) => {
    return { at: new Date(at), text }
  })
}

/** A unit of `site.other-units`. It has a state and no process, and runs at first. */
function plainUnit(name: string): Unit {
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
