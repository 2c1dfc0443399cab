import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { parse } from 'yaml'
import { CHECKOUT } from '../../../tests/support/checkout.ts'
import { newFolder } from '../../../tests/support/new-folder.ts'
import { OBJECTIVES, type Settings, writeProject } from '../../../tests/support/write-quarter.ts'
import { loadProject } from '../../project/project.ts'
import { CI_FILES, type CiSystem, fillCiJob, planCiJob } from './write-job.ts'

const INSTALL = '      - name: Install vault-drill\n'
const PACK = `      - name: Pack the checkout
        run: npm ci --ignore-scripts && npm pack
`

async function render(system: CiSystem, folder: string, shards = 1): Promise<string> {
  const before = process.cwd()
  onTestFinished(() => process.chdir(before))
  process.chdir(folder)
  return fillCiJob(system, await planCiJob(loadProject('.'), shards))
}

test('our nightly workflow is that of init --ci, and each of its jobs first packs the checkout', async () => {
  const job = await render('github', CHECKOUT)
  await expect(job.replaceAll(INSTALL, PACK + INSTALL)).toMatchFileSnapshot(
    join(CHECKOUT, CI_FILES.github),
  )
})

/** Returns the name of each job of a project, with the arguments of its drills. */
async function listRuns(system: CiSystem, settings: Settings, shards = 1) {
  const file = parse(await render(system, writeProject(newFolder(), settings), shards))
  return Object.entries(file.jobs ?? file).flatMap(([name, job]) => {
    const text = JSON.stringify(job)
    const [, weekly] = /WEEKLY=\((.*?)\)/.exec(text) ?? []
    const [, run] = /vault-drill run (.*?) --project/.exec(text) ?? []
    const expanded = run
      ?.replace(/\\"\$\{WEEKLY\[@\]\}\\"/, `[${weekly}]`)
      .replace(/\$\{\{.*&& '(.*?)'.*\}\}/, '[$1]')
    return run ? `${name}: ${expanded}` : []
  })
}

const PLAN = [
  { title: 'a', source: 'DR 1', every: 'week', scenarios: ['standby-loss', 'pod-deleted'] },
  { title: 'b', source: 'DR 2', scenarios: ['host-lost', 'leader-crash'] },
]
const DEMANDING = {
  objectives: { ...OBJECTIVES, latency: { p99: '50ms' } },
  evidence: { standards: ['dora'] },
  requirements: 'plan.yaml',
  files: { 'plan.yaml': JSON.stringify(PLAN) },
}
const IN_DOCKER =
  '--suite nightly standby-loss [load-slo:sustained deleted-backups region:failback] --on docker'

test.for([
  ['github', 1, 'drill', 'pod-deleted [host-lost]'],
  ['github', 2, 'drill', 'pod-deleted [host-lost]'],
  ['gitlab', 1, 'vault-drill', 'pod-deleted host-lost'],
  ['gitlab', 2, 'vault-drill', 'pod-deleted host-lost'],
] as const)(
  'the job for %s with %i shards has the drills of the policy',
  async ([system, shards, job, inPods]) => {
    expect(await listRuns(system, DEMANDING, shards)).toEqual([
      `${job}: ${IN_DOCKER}`,
      `${job}-kubernetes: ${inPods} --on kubernetes`,
    ])
  },
)

test.for(['github', 'gitlab'] as const)(
  'the job for %s adds nothing that no row needs',
  async (system) => {
    expect(await listRuns(system, {})).toEqual([
      expect.stringMatching(/: --suite nightly --on docker$/),
    ])
  },
)

const requiring = (requirement: object): Settings => ({
  clusters: { staging: { address: 'https://secrets:8443', path: 'apps/drill' } },
  requirements: 'plan.yaml',
  files: { 'plan.yaml': JSON.stringify([{ title: 'a', source: 'DR 1', ...requirement }]) },
})

test.for<[string, Settings, jobs: readonly string[]]>([
  ['a location', { backups: { location: 'gs://acme/' } }, ['backups', 'records']],
  ['a required snapshot test', requiring({ scenarios: ['snapshot-test'] }), ['records']],
  ['a required watch', requiring({ on: 'staging', scenarios: ['watch:restore'] }), ['records']],
  ['only required drills', requiring({ scenarios: ['leader-crash'] }), []],
])('the jobs that fetch what the report of a project with %s needs', async ([, settings, jobs]) => {
  const planned = await planCiJob(loadProject(writeProject(newFolder(), settings)))
  const github = parse(fillCiJob('github', planned)).jobs
  const gitlab = parse(fillCiJob('gitlab', planned))
  for (const file of [github, gitlab])
    expect(Object.keys(file).flatMap((name) => /backups|records/.exec(name) ?? [])).toEqual(jobs)
  for (const { needs = [] } of [github.report, gitlab['vault-drill-report']])
    expect(needs).toHaveLength(jobs.includes('records') ? 1 : 0)
})
