import { globSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { zipSync } from 'fflate'
import { afterAll, afterEach, beforeEach, describe, expect, test, vi } from 'vitest'
import { callDrill } from '../../../tests/support/call-drill.ts'
import { type CiApi, type CiJob, type CiRun, serveCiApi } from '../../../tests/support/ci-api.ts'
import { newFolder } from '../../../tests/support/new-folder.ts'
import { zipFolder } from '../../../tests/support/zip-files.ts'
import { readCollections } from '../../evidence/collection.ts'

const RUN_FILE = { 'run.json': Buffer.from('{}\n') }
const zips: Record<string, Uint8Array> = {
  run: zipSync(RUN_FILE),
  'in a folder': zipSync({ 'evidence-1': RUN_FILE }),
  bomb: zipSync({ ...RUN_FILE, zeros: Buffer.alloc(100 * 2 ** 20) }, { level: 1 }),
  text: Buffer.from('text\n'),
  other: zipSync({ 'text.zip': Buffer.from('text\n') }),
}

const START = {
  runs: [],
  repository: { default_branch: 'trunk' },
  crons: ['17 3 * * *', '43 7 1 * *'],
  createdAt: '2026-01-01T00:00:00Z',
  retentionDays: 400,
  pageSize: 2,
  jobFile: undefined,
}
const api: CiApi = { ...START, readZip: (name) => Buffer.from(zips[name] ?? []) }
const server = await serveCiApi(api)
afterAll(() => server[Symbol.dispose]())
beforeEach(() => {
  Object.assign(api, START, { refusals: [] })
  vi.useFakeTimers({ toFake: ['Date'], now: Date.parse('2026-07-04T20:00Z') })
})
afterEach(() => void vi.useRealTimers())

/** The night of a day in July. Ten runs are older. */
const night = (day: number, job: CiJob = {}, run: Partial<CiRun> = {}): CiRun => ({
  number: 10 + day,
  at: `2026-07-0${day}T03:20:00Z`,
  jobs: [{ zip: 'run', ...job }],
  ...run,
})
const withSecond = (...second: readonly CiRun[]) => [night(1), ...second, night(3), night(4)]

async function collect(service: string, out = newFolder(), token?: string) {
  const args = ['evidence', 'collect', `${service}:acme/dr`, '--since', '2026-07-01', '--out', out]
  const called = await callDrill(args, server.getEnv(token))
  const gaps = readCollections(out)
    .flatMap(({ expected }) => expected)
    .filter(({ problem }) => problem)
    .map(({ id, at, conclusion, problem }) => `${at.slice(5, 10)} ${id} ${conclusion}: ${problem}`)
  return { ...called, out, gaps }
}

describe.for(['github', 'gitlab'])('on %s,', (service) => {
  test('the runs of the period are downloaded once', async () => {
    const june = { number: 10, at: '2026-06-30T03:20:00Z', jobs: [{ zip: 'run' }] }
    api.runs = [june, ...withSecond(night(2, { zip: 'in a folder' }))]
    const { out, ...first } = await collect(service)
    expect(first).toMatchObject({ status: 0, gaps: [], stdout: expect.stringMatching(/^4 runs/) })
    expect(globSync(['*/*', '.*'], { cwd: out }).sort()).toEqual(
      [11, 12, 13, 14].map((number) => `evidence-${number}00/run.json`),
    )
    api.runs = []
    expect(await collect(service, out)).toMatchObject({
      gaps: [],
      stdout: expect.stringMatching(/^0 runs .* 4 already there/),
    })
  })

  test.for<[string, CiJob, RegExp]>([
    ['has expired', { conclusion: 'failure', state: 'expired' }, /fail\w+: .*has expired/],
    ['expires during the command', { state: 'gone' }, /success: .*has expired/],
    ['was deleted', { conclusion: 'failure', zip: undefined }, /fail\w+: .*never stored/],
    ['was canceled', { conclusion: 'cancelled', zip: undefined }, /cancel+ed: /],
    ['goes on', { conclusion: null, zip: undefined }, /(in_progress|running): .*has not ended/],
    ['is a zip bomb', { zip: 'bomb' }, /cannot be unpacked: the file unpacks to more/],
    ['is no zip file', { zip: 'text' }, /cannot be unpacked/],
    ['has other files', { zip: 'other' }, /holds no run/],
  ])('a night that %s is recorded with its conclusion', async ([, job, says]) => {
    api.runs = withSecond(night(2, job))
    const { gaps, stderr, out } = await collect(service)
    expect(gaps).toEqual([expect.stringMatching(says)])
    expect(stderr).toMatch(/^missing: (drill-12-1|job-1200) of 2026-07-02/)
    api.runs = withSecond(night(2))
    expect((await collect(service, out)).gaps).toEqual([])
  })

  test('a night whose whole run is gone is recorded once', async () => {
    api.runs = withSecond()
    expect((await collect(service)).gaps).toEqual([
      expect.stringMatching(/^07-02 (vault-drill-run-12|night-2026-07-02) undefined: .*deleted/),
    ])
  })

  test('a night that was never started is recorded', async () => {
    api.runs = [night(1), night(3, {}, { number: 12 })]
    expect((await collect(service)).gaps).toEqual([
      expect.stringMatching(/^07-02 night-2026-07-02/),
      expect.stringMatching(/^07-04 night-2026-07-04/),
    ])
  })

  test.for<[string, Partial<CiApi>]>([
    ['the schedule leaves them out', { crons: ['17 3 * * 5,6'] }],
    ['the job is newer', { createdAt: '2026-07-02T12:00:00Z' }],
  ])('no nights are expected if %s', async ([, change]) => {
    Object.assign(api, change, { runs: [3, 4].map((day) => night(day, {}, { number: day - 2 })) })
    expect((await collect(service)).gaps).toEqual([])
  })

  test('each night is expected after the job was removed with its runs', async () => {
    Object.assign(api, { jobFile: null, runs: [] })
    expect((await collect(service)).gaps).toEqual(
      [1, 2, 3, 4].map((day) => expect.stringContaining(`night-2026-07-0${day}`)),
    )
  })

  test('a second job of a night does not stand in for the first', async () => {
    const jobs = [{ conclusion: 'failure' }, { name: 'drill-kubernetes', zip: 'run' }]
    api.runs = withSecond(night(2, {}, { jobs }))
    expect((await collect(service)).gaps).toEqual([expect.stringMatching(/^07-02 .* fail/)])
  })

  test('a re-run does not hide its first attempt', async () => {
    const jobs = [{ conclusion: 'failure' }, { attempt: 2, zip: 'run' }]
    api.runs = withSecond(night(2, {}, { jobs }))
    expect((await collect(service)).gaps).toEqual([expect.stringMatching(/^07-02 .* fail/)])
  })

  test('the measurement of the RPO is no night', async () => {
    api.runs = withSecond(night(2, { name: 'backups' }))
    expect((await collect(service)).gaps).toEqual([expect.stringContaining('night-2026-07-02')])
  })

  test('no default branch is guessed', async () => {
    api.repository = { default_branch: null }
    expect(await collect(service)).toMatchObject({
      status: 64,
      stderr: expect.stringContaining('did not respond with the default branch'),
    })
  })
})

const byHand = (run: Partial<CiRun>, job?: CiJob) => [
  ...withSecond(night(2)),
  night(4, job, { number: 15, event: 'workflow_dispatch', comparison: 'behind', ...run }),
]

test.for<[service: string, what: string, run: Partial<CiRun>, says: string]>([
  ['github', "a fork's branch of the same name", { isOfFork: true }, 'a fork'],
  ['github', 'another branch', { branch: 'main' }, '"main", and not from'],
  ['github', 'a pull request', { event: 'pull_request' }, 'a pull request'],
  ['github', 'a tag of the same name', { event: 'push', comparison: 'ahead' }, 'a tag'],
  ['github', 'a tag without a common commit', { comparison: '' }, 'a tag'],
  [
    'github',
    'a pull request of another workflow',
    { event: 'pull_request', workflow: 'a.yml' },
    'a pull',
  ],
  ['gitlab', 'another branch', { branch: 'main' }, '"main", and not from'],
  ['gitlab', 'a tag of the same name', { isTag: true }, 'a tag'],
  ['gitlab', 'a merge request', { event: 'merge_request_event' }, 'a merge request'],
  ['gitlab', 'a mirrored pull request', { event: 'external_pull_request_event' }, 'a merge'],
])('%s: %s is skipped, and is no gap', async ([service, , run, says]) => {
  api.runs = byHand(run)
  const { gaps, stdout, stderr, out } = await collect(service)
  expect([gaps, stdout]).toEqual([[], expect.stringMatching(/^4 runs/)])
  expect(stderr).toMatch(new RegExp(`^skipped: evidence-1500 of 2026-07-04 .*${says}`))
  mkdirSync(join(out, 'evidence-1500'))
  expect((await collect(service, out)).stderr).toContain(`Remove ${out}/evidence-1500`)
  api.runs = byHand(run, { conclusion: 'failure', zip: undefined })
  expect((await collect(service)).gaps).toEqual([])
})

test.for([
  ['github', 'workflow_dispatch'],
  ['gitlab', 'web'],
] as const)('%s: a run of the default branch needs no schedule', async ([service, event]) => {
  api.runs = byHand({ event })
  expect((await collect(service)).stdout).toMatch(/^5 runs .* 0 missing/)
})

test.for<[string, Partial<CiApi>, days: readonly number[]]>([
  ['its file has no schedule', { jobFile: '.vault-drill: { script: !reference [a] }' }, [1, 3]],
  ['its file is damaged', { jobFile: '{ [' }, [1, 3]],
  ['its schedule is monthly', { crons: ['17 3 3 * *'] }, [3]],
  ['it has moved into its file since', { createdAt: '2026-07-04T12:00:00Z' }, [3]],
])('gitlab: the missing nights of a job if %s', async ([, change, days]) => {
  Object.assign(api, change, { runs: [night(1, { name: 'build' }), night(2), night(4)] })
  expect((await collect('gitlab')).gaps).toEqual(
    days.map((day) => expect.stringContaining(`night-2026-07-0${day}`)),
  )
})

describe('on GitHub,', () => {
  const SHARDS = [1, 2].map((shard) => ({ name: `drill (${shard})` }))
  test.for<[string, CiRun, gaps: readonly string[]]>([
    ['shards', night(2, {}, { jobs: [...SHARDS, { name: 'sign', zip: 'run' }] }), []],
    [
      'canceled shards',
      night(
        2,
        {},
        {
          jobs: [
            { name: 'drill (1)', conclusion: 'cancelled' },
            { name: 'sign', conclusion: 'skipped' },
          ],
        },
      ),
      ['sign-12-1 cancelled'],
    ],
    ['an invalid workflow', night(2, {}, { jobs: [] }), ['night-2026-07-02 startup_failure']],
    ['the artifact name of an earlier workflow', night(2, { artifactName: 'evidence-12-1' }), []],
    ['a renamed job', night(2, { name: 'Our drills', artifactName: 'evidence-a' }), []],
    ['the earlier name of the default branch', night(2, {}, { branch: 'master' }), []],
    [
      'a job that a re-run lists again',
      night(2, {}, { jobs: [{ zip: 'run' }, { attempt: 2, startedIn: 1 }] }),
      [],
    ],
  ])('the gaps of a night with %s', async ([, second, gaps]) => {
    api.runs = withSecond(second)
    expect((await collect('github')).gaps).toEqual(gaps.map((gap) => expect.stringContaining(gap)))
  })

  test('a deleted run that was started by hand is recorded', async () => {
    api.runs = [...[1, 2, 3].map((day) => night(day)), night(4, {}, { number: 15 })]
    expect((await collect('github')).gaps).toEqual([expect.stringContaining('vault-drill-run-14')])
  })

  test('a renamed workflow is found by its artifacts', async () => {
    api.runs = withSecond().map((run) => ({ ...run, workflow: 'dr.yml' }))
    expect((await collect('github')).gaps).toEqual([expect.stringContaining('dr-run-12')])
  })

  test('the days between the first push of a workflow and its first night are no gaps', async () => {
    api.runs = [3, 4].map((day) => night(day, {}, { number: day - 2 }))
    expect((await collect('github')).gaps).toEqual([])
  })

  test('a workflow without a schedule expects no nights', async () => {
    Object.assign(api, { jobFile: 'on: workflow_dispatch', runs: [night(1)] })
    expect((await collect('github')).gaps).toEqual([])
  })

  test('the days before a first run by hand are no gaps', async () => {
    api.runs = [night(4, {}, { number: 1, event: 'workflow_dispatch', comparison: 'identical' })]
    expect((await collect('github')).gaps).toEqual([])
  })

  /** Collects on 4 July, and returns the run of the monthly job, after which the nights expire. */
  async function bundle(second: CiJob): Promise<CiRun> {
    api.runs = withSecond(night(2, second))
    zips.bundle = zipFolder((await collect('github')).out)
    vi.setSystemTime(Date.parse('2026-07-05T20:00Z'))
    return { number: 15, at: '2026-07-04T20:00:00Z', jobs: [{ name: 'report', zip: 'bundle' }] }
  }
  const LATER = night(5, {}, { number: 16 })

  test('a bundle has the runs and the gaps of nights that have expired since', async () => {
    api.runs = [await bundle({ conclusion: 'failure', zip: undefined }), LATER]
    expect(await collect('github')).toMatchObject({
      stdout: expect.stringMatching(/^4 runs/),
      gaps: [expect.stringContaining('drill-12-1 failure')],
    })
  })

  test('a lost bundle is a gap, because it may have held an open failure', async () => {
    const monthly = await bundle({})
    api.runs = [...api.runs, { ...monthly, jobs: [{ name: 'report' }] }, LATER]
    expect((await collect('github')).gaps).toEqual([expect.stringContaining('report-15-1')])
  })

  test('a bundle of a pull request is not read', async () => {
    api.runs = [{ ...(await bundle({})), event: 'pull_request' }, LATER]
    expect((await collect('github')).stdout).toMatch(/^1 run .* 4 missing/)
  })
})

test.for<[string, NonNullable<CiApi['refusals']>[number]]>([
  ["GitHub's primary limit", [403, { 'x-ratelimit-remaining': '0', 'x-ratelimit-reset': '1' }]],
  ["GitHub's secondary limit", [403, { 'retry-after': '0' }]],
  ["GitLab's limit", [429, { 'ratelimit-remaining': '0', 'ratelimit-reset': '1' }]],
  ['an error of the server', [502, {}]],
])('the command waits at %s, and says so', async ([, refusal]) => {
  Object.assign(api, { runs: withSecond(night(2)), refusals: [refusal] })
  const { status, stderr } = await collect('github')
  expect([status, stderr]).toEqual([
    0,
    expect.stringMatching(/(rate limit is reached|502); waiting/),
  ])
})

test.for<[string, NonNullable<CiApi['refusals']>, says: string]>([
  ['a limit that stays', Array(9).fill([429, { 'retry-after': '0' }]), 'reached; run this again'],
  ['a limit of a day', [[429, { 'retry-after': '86400' }]], 'reached; run this again'],
  ['a missing permission', [[403, {}, 'Resource not accessible']], 'check the repository name'],
])('the command ends at %s', async ([, refusals, says]) => {
  api.refusals = refusals
  expect(await collect('github')).toMatchObject({
    status: 64,
    stderr: expect.stringContaining(says),
  })
})

test('a command that fails leaves a list that covers no night', async () => {
  api.refusals = [
    [200, {}, JSON.stringify(api.repository)],
    [403, {}],
  ]
  const { status, out } = await collect('github')
  expect([status, readCollections(out)[0]?.until]).toEqual([64, '2026-07-01T00:00:00.000Z'])
})

test.for([
  ['acme/dr', 'right', 'expected github:OWNER/REPOSITORY'],
  ['github:acme', 'right', 'expected github:OWNER/REPOSITORY'],
  ['github:acme/dr', '', 'set GH_TOKEN'],
  ['gitlab:acme/dr', 'wrong', 'responded with 404; check the repository name and GITLAB_TOKEN'],
] as const)('%s with the token "%s" is refused', async ([source, token, says]) => {
  const args = ['evidence', 'collect', source, '--out', newFolder()]
  const refused = await callDrill([...args, '--since', '2026-07-01'], server.getEnv(token))
  expect(refused).toMatchObject({ status: 64, stderr: expect.stringContaining(says) })
})

test('the records of a scheduled test are copied with their signatures', async () => {
  const [store, out] = [newFolder(), newFolder()]
  const [old, run] = ['20260630T040000Z-snapshot-test', '20260702T040000Z-snapshot-test']
  const call = () =>
    callDrill(['evidence', 'collect', store, '--since', '2026-07-01', '--out', out])
  expect(await call()).toMatchObject({ status: 64, stderr: expect.stringContaining('has no run') })
  const signature = `${run}/SHA256SUMS.operator.sig`
  for (const name of [`${old}/run.json`, `${run}/a/plan.json`, signature, 'latest/run.json']) {
    mkdirSync(dirname(join(store, 'reports', name)), { recursive: true })
    writeFileSync(join(store, 'reports', name), name)
  }
  expect((await call()).stdout).toMatch(/^1 run downloaded/)
  expect(globSync('*', { cwd: out })).toEqual([run])
  expect(readFileSync(join(out, signature), 'utf8')).toBe(signature)
  expect((await call()).stdout).toMatch(/^0 runs .* 1 already there/)
  rmSync(join(out, signature))
  expect((await call()).stdout).toMatch(/^1 run downloaded/)
})

test.for([
  ['run.json', '{ "leaks": ["a/server.log"] }'],
  ['server.log', 'token s.Q7dRk2VbN8xTfW3mLzY5cHjA'],
] as const)('an unsigned record is not copied if its %s shows a secret', async ([name, text]) => {
  const [store, out] = [newFolder(), newFolder()]
  const run = join(store, '20260702T040000Z-snapshot-test')
  mkdirSync(run)
  writeFileSync(join(run, name), text)
  const args = ['evidence', 'collect', store, '--since', '2026-07-01', '--out', out]
  expect(await callDrill(args)).toMatchObject({
    status: 64,
    stderr: expect.stringMatching(/a secret in .*server.log/),
  })
  expect(globSync(['*', '.*'], { cwd: out })).toEqual([])
})
