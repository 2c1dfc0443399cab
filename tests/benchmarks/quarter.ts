import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, mkdtempDisposableSync, readFileSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { formatBytes } from '../../harness/lib/bytes.ts'
import { formatMs, minutes, seconds } from '../../harness/lib/time.ts'
import { serveCiApi } from '../support/ci-api.ts'
import { SIGNER, writeNights } from './write-nights.ts'

/** The quarterly job must fit into these, with two quarters of nights and two cores. */
const BUDGETS = { diskBytes: 8e9, memoryBytes: 1e9, ms: minutes(10) }

/**
 * Runs the two commands of the quarterly CI job: it collects `count` nights, and writes the signed
 * archive with the audit report of their later half. It needs Linux.
 * @returns lines with the time, the peak memory and the peak disk space, and whether they fit
 * @throws when a command fails, or a night does not count
 */
export async function benchmarkQuarter(count: number): Promise<readonly string[]> {
  using home = mkdtempDisposableSync(join(tmpdir(), 'drill-quarter-'))
  const { project, key, signers, nights, nightBytes } = await writeNights(home.path, count)
  const days = nights.map(({ day }) => day)
  using server = await serveCiApi({
    runs: nights.map(({ day, zip }, i) => {
      return { number: count - i, at: `${day}T01:50:00Z`, jobs: [{ zip }] }
    }),
    crons: [],
    createdAt: `${days.at(-1)}T00:00:00Z`,
    repository: { default_branch: 'trunk' },
    readZip: (path) => readFileSync(path),
  })
  const job = join(home.path, 'job')
  mkdirSync(job)
  const env = { ...process.env, ...server.getEnv(), TMPDIR: job }
  const reported = Math.ceil(count / 2)

  const collected = await measure(job, env, [
    'collect',
    'github:acme/dr',
    '--since',
    `${days.at(-1)}`,
  ])
  requireOutput(collected, `${count} runs downloaded`)
  const archive = 'reports/audit.tar.gz'
  const archived = await measure(job, env, [
    ...['report', '--project', project, '--signers', signers],
    ...['--since', `${days[reported - 1]}`, '--until', `${days[0]}`],
    ...['--archive', archive, '--key', key, '--operator', SIGNER],
  ])
  requireOutput(archived, '✓ Records are intact: met')
  requireOutput(archived, `${reported} of ${reported} attempt`)

  const total = {
    ms: collected.ms + archived.ms,
    memoryBytes: Math.max(collected.memoryBytes, archived.memoryBytes),
    diskBytes: Math.max(collected.diskBytes, archived.diskBytes),
  }
  const compare = (what: keyof Usage, format: (value: number) => string) =>
    `${format(total[what])}, ${total[what] <= BUDGETS[what] ? 'within' : 'ABOVE'} the budget of ${format(BUDGETS[what])}`
  return [
    `collect ${count} nights of ${formatBytes(nightBytes)}: ${describe(collected)}`,
    `verify them, report on ${reported}, and sign an archive of ${formatBytes(statSync(join(job, archive)).size)}: ${describe(archived)}`,
    `time: ${compare('ms', formatMs)}`,
    `memory: ${compare('memoryBytes', formatBytes)}`,
    `disk: ${compare('diskBytes', formatBytes)}`,
  ]
}

type Usage = typeof BUDGETS
type Measured = Usage & { readonly cpuMs: number; readonly output: string }

const describe = ({ ms, cpuMs, memoryBytes, diskBytes }: Measured): string =>
  `${formatMs(ms)} (CPU time ${formatMs(cpuMs)}), peak RSS ${formatBytes(memoryBytes)}, disk ${formatBytes(diskBytes)}`

function requireOutput({ output }: Measured, expected: string): void {
  if (!output.includes(expected)) throw new Error(`expected "${expected}", found:\n${output}`)
}

/**
 * Prints the peak memory in kB and the CPU time in µs, with all threads, on a descriptor of its own.
 * `maxRSS` would include the memory that the parent had at the fork.
 */
const PRINT_USAGE = `data:text/javascript,import { readFileSync, writeSync } from 'node:fs'
  import { isMainThread } from 'node:worker_threads'
  const readPeak = () => /VmHWM:\\s*(\\d+)/.exec(readFileSync('/proc/self/status', 'utf8'))[1]
  const readCpu = () => process.cpuUsage().user + process.cpuUsage().system
  if (isMainThread) process.on('exit', () => writeSync(3, readPeak() + ' ' + readCpu()))`

const DISK_EVERY_MS = seconds(5)

/** Runs `vault-drill evidence` in the folder `job`, and samples the size of that folder. */
async function measure(
  job: string,
  env: NodeJS.ProcessEnv,
  args: readonly string[],
): Promise<Measured> {
  const preload = ['--import', PRINT_USAGE.replaceAll('\n', ';')]
  const cli = join(import.meta.dirname, '../../harness/cli.ts')
  const started = performance.now()
  const child = spawn(process.execPath, [...preload, cli, 'evidence', ...args], {
    cwd: job,
    env,
    stdio: ['ignore', 'pipe', 'inherit', 'pipe'],
  })
  const printed = Promise.all([1, 3].map((i) => text(child.stdio[i] as NodeJS.ReadableStream)))
  const ended = once(child, 'close').then(() => performance.now() - started)
  let [diskBytes, ms] = [0, undefined as number | undefined]
  while (ms === undefined) {
    ms = await Promise.race([ended, sleep(DISK_EVERY_MS, undefined, { ref: false })])
    diskBytes = Math.max(diskBytes, await measureFolder(job))
  }
  const [output = '', usage = ''] = await printed
  const [peakKib = 0, cpuMicros = 0] = usage.split(' ').map(Number)
  return { ms, cpuMs: cpuMicros / 1000, memoryBytes: 1024 * peakKib, diskBytes, output }
}

/** `du` fails when a file disappears while it runs, and still prints the sum. */
const measureFolder = (folder: string): Promise<number> =>
  new Promise((resolve, reject) => {
    execFile('du', ['-sk', folder], (error, stdout) =>
      stdout === '' ? reject(error) : resolve(1024 * Number.parseInt(stdout, 10)),
    )
  })
