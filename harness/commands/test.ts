import { spawnSync } from 'node:child_process'
import { existsSync, globSync, readFileSync } from 'node:fs'
import { join, relative, resolve } from 'node:path'
import { Command, Option } from 'commander'
import { ensureTool } from '../images/packages.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import type { Reason, Verdict } from '../record/verdict.ts'
import { missingIn, type Run, readRun } from '../report/read-run.ts'
import { print } from './print.ts'

const ROOT = join(import.meta.dirname, '../..')
const CLI = join(ROOT, 'harness/cli.ts')

/** Runs one program, and resolves to its result. */
type Check = () => Promise<'passed' | 'the host was too busy' | 'FAILED'>

const tool =
  (path: string, ...args: readonly string[]): Check =>
  async () =>
    resultOf(exitCodeOf(process.execPath, [join(ROOT, 'node_modules', path), ...args]))

const vitest = (project: string): Check => tool('vitest/vitest.mjs', 'run', '--project', project)

/** One scenario at a time: this tests the harness, and must not depend on the speed of the host. */
const scenario =
  (...args: readonly string[]): Check =>
  async () => {
    const exitCode = exitCodeOf(process.execPath, [CLI, 'run', ...args, '--parallel', '1'])
    const isBusy = exitCode === 2 && isOnlyBusy(readRun(LATEST))
    return isBusy ? 'the host was too busy' : resultOf(exitCode)
  }

const shellcheck: Check = async () => {
  await ensureTool('shellcheck', ['--version'], ['shellcheck'])
  return resultOf(exitCodeOf('shellcheck', shellScripts()))
}

/** What CI runs, in this order: what fails soonest comes first. */
const PARTS: Readonly<Record<string, readonly Check[]>> = {
  check: [
    tool('@biomejs/biome/bin/biome', 'ci', '.'),
    tool('typescript/bin/tsc', '--noEmit'),
    tool('typescript/bin/tsc', '-p', 'load', '--noEmit'),
    tool('knip/bin/knip.js'),
    shellcheck,
  ],
  unit: [vitest('unit')],
  contract: [vitest('contract')],
  faults: [vitest('faults')],
  kubernetes: [scenario('leader-crash', '--on', 'kubernetes')],
}

/** Only when they are asked for: CONTRIBUTING says when. */
const SLOW = {
  slow: [vitest('slow')],
  'known-bugs': [vitest('known-bugs')],
  controls: [vitest('controls')],
  idle: [vitest('idle')],
  cases: [vitest('cases')],
}

/** These parts take the names of the tests to run. */
const WITH_NAMES = ['controls', 'idle', 'cases']

export const testCommand = (): Command =>
  new Command('test')
    .description('run the tests of vault-drill itself, as its CI does')
    .addOption(new Option('--only <part>').choices(Object.keys({ ...PARTS, ...SLOW })))
    .argument('[name...]', `with --only ${WITH_NAMES.join('|')}: the tests to run (default: all)`)
    .action(async (names: readonly string[], { only }: { only?: string }) => {
      checkRepository('tests')
      if (names.length > 0 && !WITH_NAMES.includes(only ?? '')) {
        throw new WrongInput(`to run only "${names[0]}", add --only ${WITH_NAMES.join('|')}`)
      }
      process.env.DRILL_TEST_NAMES = names.join(' ') // read by the test files of those parts
      const parts = only === undefined ? PARTS : { ...PARTS, ...SLOW }
      const wanted = Object.entries(parts).filter(([name]) => only === undefined || only === name)
      process.exitCode = (await runParts(wanted)) ? 0 : 1
    })

export const benchmarkCommand = (): Command =>
  new Command('benchmark')
    .description('measure vault-drill with much data; each benchmark takes minutes')
    .argument('[name...]', 'those of docs/performance.md (default: all)')
    .action((names: readonly string[]) => {
      checkRepository('benchmarks')
      const program = join(ROOT, 'tests/benchmarks/benchmarks.ts')
      process.exitCode = exitCodeOf(process.execPath, [program, ...names]) ?? 10
    })

function checkRepository(what: string): void {
  if (existsSync(join(ROOT, 'vitest.config.ts'))) return
  throw new WrongInput(`the ${what} are in the repository of vault-drill, not in its package`)
}

/** Prints the result of each check, and stops at the first that fails. */
async function runParts(parts: readonly [string, readonly Check[]][]): Promise<boolean> {
  for (const [name, checks] of parts) {
    for (const check of checks) {
      const from = performance.now()
      const result = await check()
      const seconds = Math.round((performance.now() - from) / 1000)
      print(`${name}: ${result} in ${seconds} s`)
      if (result === 'FAILED') return false
    }
  }
  return true
}

const exitCodeOf = (program: string, args: readonly string[]): number | null =>
  spawnSync(program, args, { cwd: ROOT, stdio: 'inherit' }).status

const resultOf = (exitCode: number | null) => (exitCode === 0 ? 'passed' : 'FAILED')

/** Paths, relative to the repository, of all `*.sh` and all files whose `#!` line names a shell. */
export function shellScripts(): readonly string[] {
  const patterns = ['*', '{.ci,compose,docs,fixtures,harness,load,runbook,scenarios,tests}/**']
  return globSync(patterns, { cwd: ROOT, withFileTypes: true, exclude: ['compose/files'] })
    .filter((entry) => entry.isFile())
    .map(({ parentPath, name }) => resolve(ROOT, parentPath, name))
    .filter((path) => path.endsWith('.sh') || /^#!.*\b(ba)?sh\b/.test(readFileSync(path, 'latin1')))
    .map((path) => relative(ROOT, path))
}

const LATEST = join(ROOT, 'reports/latest')

/** Reasons that a busy host causes, whatever the harness does. */
const BUSY_HOST_REASONS: readonly Reason[] = ['busy-host', 'limit-inside']

/** Whether each scenario has passed, or would have on a host that is fast enough. */
const isOnlyBusy = (run: Run): boolean =>
  missingIn(run).length === 0 && run.scenarios.every(({ verdict }) => isForgiven(verdict))

export const isForgiven = ({ result, reasons }: Pick<Verdict, 'result' | 'reasons'>): boolean =>
  result === 'passed' ||
  (result === 'inconclusive' && reasons.every((each) => BUSY_HOST_REASONS.includes(each)))
