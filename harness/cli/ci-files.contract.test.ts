import { execSync, spawnSync } from 'node:child_process'
import {
  cpSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join, matchesGlob } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { parse } from 'yaml'
import { checkRecord } from '../../tests/support/check-record.ts'
import { writeRun } from '../../tests/support/write-run.ts'

const ROOT = join(import.meta.dirname, '../..')
/** With the cache of compiled code, as `./drill` starts it: in half the time. */
const CLI = `env NODE_COMPILE_CACHE=${join(ROOT, '.drill/compile-cache')} ${process.execPath} ${join(ROOT, 'harness/cli.ts')}`

/** One runner of a matrix: what it executes, which files it uploads, and which it keeps for later nights. */
type Job = {
  /** Its values of the matrix. */
  readonly env: Readonly<Record<string, string>>
  readonly blocks: readonly string[]
  readonly artifacts: readonly string[]
  readonly cached: readonly string[]
  /** Only on GitHub: the name of its artifact, and the pattern of those that it downloads. */
  readonly uploads?: string | undefined
  readonly downloads?: string | undefined
}

type Matrix = Readonly<Record<string, readonly unknown[]>>

/** Each combination of its values. */
const combinations = (matrix: Matrix): readonly Readonly<Record<string, unknown>>[] =>
  Object.entries(matrix).reduce(
    (all, [name, values]) => all.flatMap((each) => values.map((one) => ({ ...each, [name]: one }))),
    [{}],
  )

type Step = {
  readonly run?: string
  readonly uses?: string
  readonly with?: Readonly<Record<string, string>>
  readonly env?: Readonly<Record<string, string>>
}

type Action = {
  readonly inputs: Readonly<Record<string, { readonly default: string }>>
  readonly runs: { readonly steps: readonly Step[] }
}

/** The steps of our own action, with the inputs that a workflow gives it. */
function ofAction({ uses = '', with: given = {} }: Step): readonly Step[] {
  const folder = /^OWNER\/vault-drill(.*)@/.exec(uses)?.[1]
  if (folder === undefined) return []
  const { inputs, runs } = parse(readFileSync(join(ROOT, folder, 'action.yml'), 'utf8')) as Action
  const input = (text: string) =>
    text.replaceAll(
      /\$.. inputs.(\w+) ../g,
      (_, name) => given[name] ?? inputs[name]?.default ?? '',
    )
  return runs.steps
    .filter((step) => JSON.stringify(step).includes("shard == '1/1'") === false)
    .map(({ run, env = {}, with: values, ...step }) => {
      const settings = Object.entries(env).map(([name, value]) => `${name}='${input(value)}'\n`)
      return {
        ...step,
        with: JSON.parse(input(JSON.stringify(values ?? {}))),
        ...(run && {
          run: `${settings.join('')}${run.replaceAll(/\$.. github.action_path ..(\/\.\.)*/g, './vault-drill')}`,
        }),
      }
    })
}

type GitHubJob = { readonly strategy: { readonly matrix: Matrix }; readonly steps: readonly Step[] }

const github = (job: GitHubJob): readonly Job[] =>
  combinations(job.strategy.matrix).map(({ server, ...others }, index) => {
    const values: Readonly<Record<string, string>> = { ...(server as object), ...others } as never
    const given = JSON.stringify(job.steps).replaceAll(
      /\$.. matrix.(?:server.)?(\w+) ../g,
      (_, name) => values[name] ?? '',
    )
    const steps = (JSON.parse(given) as Step[]).flatMap(ofAction)
    const settingsOf = (action: string) =>
      steps.find(({ uses }) => uses?.startsWith(`actions/${action}@`))?.with ?? {}
    const paths = (action: string) => settingsOf(action).path?.trim().split('\n') ?? []
    return {
      env: Object.fromEntries(
        Object.entries(values).map(([name, value]) => [name.toUpperCase(), value]),
      ),
      blocks: steps.flatMap(({ run }) => run ?? []),
      artifacts: paths('upload-artifact'),
      cached: paths('cache/save'),
      uploads: settingsOf('upload-artifact').name?.replace(/\$.*/, String(index)),
      downloads: settingsOf('download-artifact').pattern,
    }
  })

type GitLabJob = {
  readonly parallel: { readonly matrix: readonly Matrix[] }
  readonly script: readonly string[]
  readonly after_script?: readonly string[]
  readonly cache: { readonly paths: readonly string[] }
  readonly artifacts: { readonly paths: readonly string[] }
}

const gitlab = (job: GitLabJob): readonly Job[] =>
  job.parallel.matrix.flatMap(combinations).map((env) => ({
    env: env as Job['env'],
    blocks: [...job.script, ...(job.after_script ?? [])],
    artifacts: job.artifacts.paths,
    cached: job.cache.paths,
  }))

const read = (file: string) => parse(readFileSync(join(ROOT, file), 'utf8'), { merge: true })

/** The runners of a job in a template. */
const runnersOf = (system: 'github' | 'gitlab', job: 'drill' | 'report'): readonly Job[] =>
  system === 'github'
    ? github(read('docs/ci/github.yml').jobs[job])
    : gitlab(read('docs/ci/gitlab.yml')[job])

/** A folder in which nothing is but vault-drill. */
function newRunner(): string {
  const runner = mkdtempSync(join(tmpdir(), 'ci-'))
  onTestFinished(() => rmSync(runner, { recursive: true }))
  const program = (path: string, script: string) => {
    mkdirSync(dirname(join(runner, path)), { recursive: true })
    writeFileSync(join(runner, path), `#!/bin/bash\n${script}`, { mode: 0o755 })
  }
  // A suite takes an hour and all images take 2 GB. So the parts are there already, and Docker is
  // not asked. The command lines are read all the same, before Docker is looked for.
  program(
    'vault-drill/drill',
    `[ $1 != report ] || exec ${CLI} "$@"
[ -n "$IS_READ" ] || DOCKER_HOST=unix:///nowhere ${CLI} "$@" 2>&1 | grep -q 'Docker is not installed' || exit 64
[ $1 = run ] || { echo an-image; exit; }
[[ "$*" =~ --on\\ ([a-z]+).*--shard\\ (.)/2\\ --out\\ ([^ ]+) ]] || exit 64
part=\${BASH_REMATCH[1]}-\${BASH_REMATCH[2]} out=\${BASH_REMATCH[3]}
[[ "$*" != *"--vault-version previous"* ]] || part+=previous
mkdir -p $out && cp -r $PARTS/$part/* $out
[ $part != docker-2 ]`,
  )
  program('vault-drill/compose/versions.env', '')
  program('vault-drill/harness/sandbox/images/images.ts', '')
  program('vault-drill/harness/lib/packages/recipe.ts', '')
  program('bin/docker', '[ "$1 $2 $3" = "load -i images.tar" ] || echo "$@" > "$3"')
  return runner
}

/** Copies files from one runner to another. */
function copy(patterns: readonly string[], from: string, to: string): void {
  for (const path of globSync(patterns, { cwd: from })) {
    cpSync(join(from, path), join(to, path), { recursive: true })
  }
}

/** The runs of one night. In Docker on the usual version, a scenario of the second shard fails. */
function writeParts(night: number, runners: readonly Job[]): string {
  const parts = mkdtempSync(join(tmpdir(), 'parts-'))
  onTestFinished(() => rmSync(parts, { recursive: true }))
  const selection = { scenarios: ['one', 'two'], servers: [] }
  for (const [i, job] of runners.entries()) {
    const index = Number.parseInt(job.env.SHARD ?? '', 10)
    const started = `2026-01-1${night}T03:0${i}:00.000Z`
    const record = checkRecord(index === 1 ? 'one' : 'two', { started, holds: !fails(job) })
    const header = { suite: suiteOf(job), shard: { index, count: 2 }, selection, seed: String(i) }
    writeRun(join(parts, `${job.env.TARGET}-${index}${job.env.VERSION}`), [record], header)
  }
  return parts
}

const suiteOf = ({ env }: Job) => (env.TARGET === 'docker' ? 'nightly' : 'nightly-kubernetes')

const fails = ({ env }: Job): boolean =>
  env.TARGET === 'docker' && env.VERSION === '' && env.SHARD !== '1/2'

test.each(['github', 'gitlab'] as const)(
  'docs/ci/%s.yml makes one report of each target and version',
  (system) => {
    const [drills, reports] = [runnersOf(system, 'drill'), runnersOf(system, 'report')]
    const setupsOf = (jobs: readonly Job[]) =>
      new Set(jobs.map(({ env }) => `${env.TARGET} ${env.PRODUCT} ${env.VERSION}`))
    expect(setupsOf(reports)).toEqual(setupsOf(drills))
    const [first, last] = [reports[0], reports.at(-1)] as [Job, Job]
    let kept = newRunner()
    for (const night of [1, 2]) {
      const parts = writeParts(night, drills)
      const execute = (block: string, job: Job, runner: string) => {
        const { status, stderr } = spawnSync(
          'bash',
          ['--norc', '-ec', block.replace(/\$.. github.run_id ../, String(night))],
          {
            cwd: runner,
            encoding: 'utf8',
            env: {
              ...(system === 'gitlab' && job.env),
              PATH: `${join(runner, 'bin')}:${process.env.PATH}`,
              PARTS: parts,
              // Reading the command lines once is enough. The last runner has each option.
              IS_READ: night === 1 && job === drills.at(-1) ? '' : 'yes',
              GITHUB_STEP_SUMMARY: join(runner, 'summary.md'),
              GITHUB_OUTPUT: join(runner, 'output'),
              CI_PIPELINE_ID: String(night),
            },
          },
        )
        return [block, status, stderr]
      }
      const ended = drills.map((job) => {
        const runner = newRunner()
        for (const block of job.blocks) {
          const status = block.includes('drill run') && fails(job) ? 1 : 0
          expect(execute(block, job, runner)).toEqual([block, status, ''])
        }
        expect(globSync(job.cached, { cwd: runner })).toEqual(['images.tar'])
        return { ...job, runner }
      })
      const merge = (job: Job, runner: string): string => {
        for (const block of job.blocks) {
          const isMerge = block.includes('drill report')
          for (const drill of isMerge ? ended : []) download(drill, job, runner)
          expect(execute(block, job, runner)).toEqual([block, isMerge && fails(job) ? 1 : 0, ''])
        }
        const patterns = job.artifacts.map((path) => path.replace(/\$.*/, String(night)))
        const [folder = ''] = globSync(patterns, { cwd: runner })
        const text = readFileSync(join(runner, folder, 'report.md'), 'utf8')
        expect(text).toContain(`\n${suiteOf(job)} · `)
        return text
      }
      const runner = newRunner()
      copy(first.cached, kept, runner)
      kept = runner
      const text = merge(first, runner)
      expect(text).toMatch(night === 1 ? /^## ❌ Failed/ : /2nd time in 7 days/)
      expect(text).toContain('scenarios: 1 failed, 1 passed')
      if (night === 1) expect(merge(last, newRunner())).toMatch(/^## ✅/)
    }
  },
)

/** GitLab gives a job all artifacts. GitHub puts each one that matches into a folder of its own. */
function download(from: Job & { readonly runner: string }, { downloads }: Job, to: string): void {
  const { artifacts, uploads = '', runner } = from
  if (downloads === undefined) copy(artifacts, runner, to)
  else if (matchesGlob(uploads, downloads)) {
    const paths = artifacts.map((path) => path.replace('parts/', ''))
    copy(paths, join(runner, 'parts'), join(to, 'parts', uploads))
  }
}

describe('when only the Kubernetes suite ran, and passed,', () => {
  const single = (read('action.yml') as Action).runs.steps.flatMap(({ run }) => run ?? [])
  test.each([
    ['github.yml', runnersOf('github', 'report')[0]?.blocks ?? [], 'parts/part-1/run'],
    ['gitlab.yml', runnersOf('gitlab', 'report')[0]?.blocks ?? [], 'parts/docker-auto-/1/run'],
    ['action.yml', single, 'parts/latest'],
  ])('%s fails', (_, blocks, path) => {
    const runner = newRunner()
    const run = writeRun(join(runner, 'made'), [checkRecord('one')], {
      suite: 'nightly-kubernetes',
    })
    cpSync(run, join(runner, path), { recursive: true })
    const block = (blocks.find((each) => each.includes('drill report')) ?? '')
      .replace(/\$.. github.action_path ../, './vault-drill')
      .replace(/\$.. github.run_id ../, '1')
    const env = { PATH: process.env.PATH, SUITE: 'nightly', TARGET: 'docker', PRODUCT: 'auto' }
    expect(
      spawnSync('bash', ['--norc', '-ec', block], { cwd: runner, env, encoding: 'utf8' }),
    ).toMatchObject({
      status: 2,
      stderr: 'the run does not count: the suite nightly did not run\n',
    })
  })
})

test('reports of the action name the commit', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'archive-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const parts = 'version.json package.json harness/lib'
  execSync(`git archive HEAD ${parts} | tar -x -C '${folder}'`, { cwd: ROOT })
  const { readCodeVersion } = await import(join(folder, 'harness/lib/code-version.ts'))
  const commit = execSync('git rev-parse HEAD', { cwd: ROOT, encoding: 'utf8' }).trim()
  expect(readCodeVersion()).toEqual({ commit, isChanged: false })
})
