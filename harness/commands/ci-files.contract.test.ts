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
import { dirname, join } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { parse } from 'yaml'
import { checkRecord } from '../test-support/check-record.ts'
import { writeRun } from '../test-support/write-run.ts'

const ROOT = join(import.meta.dirname, '../..')
/** With the cache of compiled code, as `./drill` starts it: in half the time. */
const CLI = `env NODE_COMPILE_CACHE=${join(ROOT, '.drill/compile-cache')} ${process.execPath} ${join(ROOT, 'harness/cli.ts')}`

/** What a CI runner executes, which files it uploads, and which it keeps for later nights. */
type Job = {
  readonly blocks: readonly string[]
  readonly artifacts: readonly string[]
  readonly cached: readonly string[]
}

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
      const path = values?.path && input(values.path)
      return {
        ...step,
        ...(path && { with: { path } }),
        ...(run && {
          run: `${settings.join('')}${run.replaceAll(/\$.. github.action_path ..(\/\.\.)*/g, './vault-drill')}`,
        }),
      }
    })
}

const github = ({ steps: all }: { steps: readonly Step[] }): Job => {
  const steps = all.flatMap(ofAction)
  const paths = (action: string) =>
    steps
      .filter(({ uses }) => uses?.startsWith(`actions/${action}@`))
      .flatMap((step) => step.with?.path?.trim().split('\n') ?? [])
  return {
    blocks: steps.flatMap(({ run }) => run ?? []),
    artifacts: paths('upload-artifact'),
    cached: paths('cache/save'),
  }
}

type GitLabJob = {
  readonly script: readonly string[]
  readonly after_script?: readonly string[]
  readonly cache: { readonly paths: readonly string[] }
  readonly artifacts: { readonly paths: readonly string[] }
}

const gitlab = (job: GitLabJob): Job => ({
  blocks: [...job.script, ...(job.after_script ?? [])],
  artifacts: job.artifacts.paths,
  cached: job.cache.paths,
})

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
[[ "$*" =~ --shard\\ (.)/(.)\\ --out\\ ([^ ]+) ]] && mkdir -p \${BASH_REMATCH[3]} && cp -r $PARTS/\${BASH_REMATCH[1]}-of-\${BASH_REMATCH[2]}/* \${BASH_REMATCH[3]}
exit $((BASH_REMATCH[1] - 1))`,
  )
  program('vault-drill/compose/versions.env', '')
  program('vault-drill/harness/images/images.ts', '')
  program('bin/docker', '[ "$1 $2 $3" = "load -i images.tar" ] || echo "$@" > "$3"')
  return runner
}

/** Copies files from one runner to another. */
function copy(patterns: readonly string[], from: string, to: string): void {
  for (const path of globSync(patterns, { cwd: from })) {
    cpSync(join(from, path), join(to, path), { recursive: true })
  }
}

/** A night in two shards, one for each runner. In the second shard, a scenario fails. */
function writeParts(night: number): string {
  const parts = mkdtempSync(join(tmpdir(), 'parts-'))
  onTestFinished(() => rmSync(parts, { recursive: true }))
  const selection = { scenarios: ['one', 'two'], servers: [] }
  const shard = (index: number) => ({ suite: 'nightly', shard: { index, count: 2 }, selection })
  const runs = [
    ['1-of-2', 'one', shard(1)],
    ['2-of-2', 'two', shard(2)],
    ['1-of-1', 'three', { suite: 'nightly-kubernetes' }],
  ] as const
  for (const [i, [folder, name, header]] of runs.entries()) {
    const started = `2026-01-1${night}T03:0${i}:00.000Z`
    const record = checkRecord(name, { started, holds: name !== 'two' })
    writeRun(join(parts, folder), [record], { ...header, seed: String(i) })
  }
  return parts
}

test.each([
  ['github', github],
  ['gitlab', gitlab],
] as const)('docs/ci/%s.yml makes one report of each night', (name, read) => {
  const jobs = parse(readFileSync(join(ROOT, `docs/ci/${name}.yml`), 'utf8'))
  const [drill, report, kubernetes] = [jobs, jobs.jobs]
    .flatMap((all) => [all?.drill, all?.report, all?.kubernetes])
    .filter((job) => job !== undefined)
    .map((job) => read(job as never)) as [Job, Job, Job?]
  const runners: readonly (readonly [Job, string])[] = [
    [drill, '1/2'],
    [drill, '2/2'],
    ...(kubernetes ? [[kubernetes, '1/1'] as const] : []),
  ]
  let kept = newRunner()
  for (const night of [1, 2]) {
    const parts = writeParts(night)
    const last = newRunner()
    copy(report.cached, kept, last)
    const execute = (block: string, runner: string, shard = '') => {
      const { status, stderr } = spawnSync(
        'bash',
        [
          '--norc',
          '-ec',
          block
            .replace(/\$.. matrix.shard ../, shard)
            .replace(/\$.. github.run_id ../, String(night)),
        ],
        {
          cwd: runner,
          encoding: 'utf8',
          env: {
            PATH: `${join(runner, 'bin')}:${process.env.PATH}`,
            PARTS: parts,
            // Reading the command lines once is enough.
            IS_READ: night === 1 && shard.startsWith('1') ? '' : 'yes',
            GITHUB_STEP_SUMMARY: join(runner, 'summary.md'),
            GITHUB_OUTPUT: join(runner, 'output'),
            CI_NODE_INDEX: shard[0],
            CI_NODE_TOTAL: '2',
            CI_PIPELINE_ID: String(night),
          },
        },
      )
      return [block, status, stderr]
    }
    const downloads: (() => void)[] = []
    for (const [job, shard] of runners) {
      const runner = newRunner()
      for (const block of job.blocks) {
        const status = block.includes('drill run') && shard === '2/2' ? 1 : 0
        expect(execute(block, runner, shard)).toEqual([block, status, ''])
      }
      expect(globSync(job.cached, { cwd: runner })).toEqual(['images.tar'])
      // GitHub puts each artifact into a folder of its own.
      if (name === 'github')
        downloads.push(() =>
          copy(
            job.artifacts.map((path) => path.replace('parts/', '')),
            join(runner, 'parts'),
            join(last, `parts/part-${shard.replace('/', '-')}`),
          ),
        )
      else copy(job.artifacts, runner, last)
    }
    for (const block of report.blocks) {
      if (block.includes('drill report')) for (const download of downloads) download()
      expect(execute(block, last)).toEqual([block, block.includes('drill report') ? 1 : 0, ''])
    }
    const [folder = ''] = globSync(
      report.artifacts.map((path) => path.replace(/\$.*/, String(night))),
      { cwd: last },
    )
    const text = readFileSync(join(last, folder, 'report.md'), 'utf8')
    expect(text).toMatch(night === 1 ? /^## ❌ Failed/ : /2nd time in 7 days/)
    expect(text).toContain(`scenarios: 1 failed, ${runners.length - 1} passed`)
    expect(text).toContain(`\n${kubernetes ? 'nightly, nightly-kubernetes' : 'nightly'} · `)
    kept = last
  }
})

describe('when only the Kubernetes suite ran, and passed,', () => {
  const read = (file: string) => parse(readFileSync(join(ROOT, file), 'utf8'))
  const single = (read('action.yml') as Action).runs.steps.flatMap(({ run }) => run ?? [])
  test.each([
    ['github.yml', github(read('docs/ci/github.yml').jobs.report).blocks, 'parts/part-1/run'],
    ['gitlab.yml', gitlab(read('docs/ci/gitlab.yml').report).blocks, 'parts/1/run'],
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
    const env = { PATH: process.env.PATH, SUITE: 'nightly' }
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
  const { codeVersion } = await import(join(folder, 'harness/lib/code-version.ts'))
  const commit = execSync('git rev-parse HEAD', { cwd: ROOT, encoding: 'utf8' }).trim()
  expect(codeVersion()).toEqual({ commit, isChanged: false })
})
