/**
 * Reads the history of a repository on GitHub. An artifact can expire or be deleted, a re-run removes
 * the artifacts of its earlier attempt, and the retention also ends the workflow runs themselves.
 */

import { basename } from 'node:path'
import { z } from 'zod'
import { latest } from '../../evidence/collection.ts'
import { readYamlValues } from '../../lib/yaml.ts'
import type { Api } from './api.ts'
import { EACH_NIGHT, type History, type Job, LEEWAY_MS, type Service, Time } from './history.ts'

export const GITHUB: Service = {
  locate: (name) => `${process.env.GITHUB_API_URL ?? 'https://api.github.com'}/repos/${name}`,
  tokenVariable: 'GH_TOKEN',
  readHistory,
}

/** The names in `github.liquid`. */
const WORKFLOW = 'vault-drill.yml'
const SIGNING_JOB = /^(drill(-\w+)?|sign|backups)$/
const SHARD_JOB = /^drill \(\d+\)$/
const BUNDLE_STEP = 'Keep the collected runs'

const Sha = z.string().regex(/^[\da-f]+$/)
const Repository = z.object({ id: z.int() }).nullish()

const Run = z.object({
  event: z.string(),
  head_sha: Sha,
  head_branch: z.string().nullish(),
  repository: Repository,
  head_repository: Repository,
  conclusion: z.string().nullish(),
  path: z.string().nullish(),
})
type Run = z.infer<typeof Run>

const ListedRun = Run.extend({ id: z.int(), run_number: z.int(), created_at: Time })
type ListedRun = z.infer<typeof ListedRun>

const Artifact = z
  .object({
    id: z.int(),
    name: z.string(),
    created_at: Time,
    expired: z.boolean(),
    workflow_run: z
      .object({
        id: z.int().nullish(),
        repository_id: z.int().nullish(),
        head_repository_id: z.int().nullish(),
      })
      .nullish(),
  })
  .transform(({ id, name, created_at: at, expired: isExpired, workflow_run: run }) => {
    const [folder, path] = [`evidence-${id}`, `actions/artifacts/${id}/zip`]
    const isOfFork = run?.head_repository_id !== run?.repository_id
    return { id, name, at, isExpired, folder, path, runId: run?.id ?? undefined, isOfFork }
  })
type Artifact = z.infer<typeof Artifact>

const GitHubJob = z.object({
  id: z.int(),
  name: z.string(),
  run_attempt: z.int().default(1),
  status: z.string(),
  conclusion: z.string().nullish(),
  started_at: z.string().nullish(),
  steps: z.array(z.object({ name: z.string(), conclusion: z.string().nullish() })).default([]),
})

const inKey = <Item>(key: string, item: z.ZodType<Item>) =>
  z.object({ [key]: z.array(item) }).transform((page) => page[key] as readonly Item[])

async function readHistory(api: Api, branch: string, since: string): Promise<History> {
  const path = 'actions/artifacts?per_page=100&page=1'
  const isOld = ({ at }: Artifact) => at < since
  const artifacts = (await api.list(path, inKey('artifacts', Artifact), 'artifacts', isOld)).filter(
    (each) => !isOld(each) && /^(evidence|collected)-/.test(each.name),
  )
  const workflows = new Map([[WORKFLOW, await readWorkflow(api, WORKFLOW, since)]])
  const listRuns = () => [...workflows.values()].flatMap(({ runs }) => runs)
  const findOrigin = createOriginTest(api, branch)
  const foreign: History['foreign'][number][] = []
  const found: Job[] = []
  const own = new Map<number | undefined, readonly Artifact[]>()
  for (const [id, uploaded] of Map.groupBy(artifacts, ({ runId }) => runId)) {
    const isOfFork = uploaded.some((each) => each.isOfFork)
    const run =
      listRuns().find((each) => each.id === id) ??
      (id && !isOfFork ? await api.find(`actions/runs/${id}`, Run, 'a workflow run') : undefined)
    const origin = isOfFork ? 'a fork' : run ? await findOrigin(run) : 'an unknown workflow run'
    if (origin) foreign.push(...uploaded.map((each) => ({ ...each, origin })))
    if (origin || !run) continue
    // The team may have renamed the workflow, or have several.
    const file = basename(run.path?.split('@')[0] ?? WORKFLOW)
    if (!workflows.has(file)) workflows.set(file, await readWorkflow(api, file, since))
    if (listRuns().some((each) => each.id === id)) own.set(id, uploaded)
    else found.push(...uploaded.filter(isEvidence).map((each) => describeAlone(each, run)))
  }
  const bundles: Job[] = []
  for (const run of listRuns().filter(({ created_at: at }) => at >= since)) {
    if (await findOrigin(run)) continue
    const ofRun = await readJobs(api, run, own.get(run.id) ?? [])
    found.push(...ofRun.jobs)
    bundles.push(...ofRun.bundles)
  }
  const stated = [...workflows.values()].flatMap(({ schedules }) => schedules ?? [])
  // Without the file of any workflow, nothing says which nights were left out on purpose.
  const isStated = [...workflows.values()].some(({ schedules }) => schedules)
  return {
    jobs: found,
    foreign,
    bundles: bundles.sort((a, b) => b.at.localeCompare(a.at)),
    schedules: isStated ? stated : [{ cron: EACH_NIGHT, timezone: 'UTC', since }],
    numbered: Object.fromEntries([...workflows].map(([file, each]) => [file, each.numbered])),
  }
}

const isEvidence = ({ name }: Artifact): boolean => name.startsWith('evidence-')

/** Describes an artifact that belongs to no job of the generated workflow. */
const describeAlone = (artifact: Artifact, { event, conclusion }: Run): Job => ({
  id: artifact.folder,
  at: artifact.at,
  job: 'other',
  isNight: event === 'schedule',
  conclusion: conclusion ?? undefined,
  artifact,
  isRunning: false,
})

/** Reads the runs and the schedules of a workflow. A filter would limit the list to 1,000 runs. */
async function readWorkflow(api: Api, file: string, since: string) {
  const path = `actions/workflows/${encodeURIComponent(file)}`
  const Workflow = z.object({ created_at: Time.optional() })
  const created = (await api.find(path, Workflow, 'a workflow'))?.created_at
  if (created === undefined) return { runs: [], schedules: undefined, numbered: [] }
  const isOld = ({ created_at: at }: ListedRun) => at < since
  const Page = inKey('workflow_runs', ListedRun)
  const listed = await api.list(`${path}/runs?per_page=100&page=1`, Page, 'workflow runs', isOld)
  const runs = listed.toSorted((a, b) => a.run_number - b.run_number)
  const numbered = runs.map(({ run_number: number, created_at: at, event, conclusion }) => {
    return { number, at, ...(event === 'schedule' && conclusion && { conclusion }) }
  })
  // A workflow exists from its first push to any branch, and has nights only after its merge.
  const first = runs.find(({ event }, i) => event === 'schedule' || runs[i]?.run_number !== i + 1)
  const isFirstNight = first !== undefined && first.run_number === runs.indexOf(first) + 1
  const earliest = (first === undefined && runs[0]?.created_at) || created
  const start = isFirstNight
    ? new Date(Date.parse(first.created_at) - LEEWAY_MS).toJSON()
    : earliest
  const crons = await readCrons(api, file)
  return {
    runs,
    schedules: crons?.map((each) => ({ ...each, since: latest(start, created) })),
    numbered: created >= since ? [{ number: 0, at: created }, ...numbered] : numbered,
  }
}

const Triggers = z.object({
  on: z.object({
    schedule: z.array(z.object({ cron: z.string(), timezone: z.string().default('UTC') })),
  }),
})

/** The report and the bundle start on one day of a month. */
const MONTHLY = /^\S+\s+\S+\s+\d+\s/

/** Reads the schedules of the nights in the file of a workflow, if the default branch has it today. */
async function readCrons(api: Api, file: string) {
  const path = `contents/.github/workflows/${encodeURIComponent(file)}`
  const found = await api.find(path, z.object({ content: z.string() }), 'a file')
  if (found === undefined) return undefined
  const [values] = readYamlValues(Buffer.from(found.content, 'base64').toString())
  const crons = Triggers.safeParse(values).data?.on.schedule ?? []
  return crons.filter(({ cron }) => !MONTHLY.test(cron))
}

/** Lists what each attempt of a run should have uploaded. */
async function readJobs(api: Api, run: ListedRun, artifacts: readonly Artifact[]) {
  const path = `actions/runs/${run.id}/jobs?filter=all&per_page=100&page=1`
  const all = (await api.list(path, inKey('jobs', GitHubJob), 'the jobs of a run'))
    .filter(({ conclusion }) => conclusion !== 'skipped')
    .sort((a, b) => a.run_attempt - b.run_attempt)
  // A re-run of the failed jobs lists the others again, with their first start.
  const started = all.filter(
    (job, i) =>
      all.findIndex((each) => each.name === job.name && each.started_at === job.started_at) === i,
  )
  const unclaimed = new Set(artifacts.filter(isEvidence))
  const describe = (job: string, same: readonly z.infer<typeof GitHubJob>[]) => {
    const worst = same.find(({ conclusion }) => conclusion !== 'success') ?? same[0]
    return {
      id: `${job}-${run.id}-${worst?.run_attempt}`,
      at: run.created_at,
      job,
      isNight: run.event === 'schedule' && job !== 'backups' && job !== 'report',
      conclusion: worst?.conclusion ?? worst?.status,
      isRunning: same.some(({ status }) => status !== 'completed'),
    }
  }
  // The job `sign` uploads the run of all shards.
  const signing = started
    .map((job) => (SHARD_JOB.test(job.name) ? { ...job, name: 'sign' } : job))
    .filter(({ name }) => SIGNING_JOB.test(name))
  const jobs = [...Map.groupBy(signing, (job) => `${job.name} ${job.run_attempt}`).values()].map(
    (same): Job => {
      const job = describe(same[0]?.name ?? '', same)
      const isOfOtherJob = ({ name }: Artifact) =>
        new RegExp(`-${run.id}-\\d+$`).test(name) &&
        name !== `evidence-${run.id}-${same[0]?.run_attempt}`
      const artifact =
        [...unclaimed].find(({ name }) => name === `evidence-${job.id}`) ??
        [...unclaimed].find((each) => !isOfOtherJob(each))
      if (artifact) unclaimed.delete(artifact)
      return { ...job, artifact }
    },
  )
  const bundles = started
    .filter(({ steps }) =>
      steps.some((each) => each.name === BUNDLE_STEP && each.conclusion === 'success'),
    )
    .map((job): Job => {
      const artifact = artifacts.find(
        ({ name }) => name === `collected-${run.id}-${job.run_attempt}`,
      )
      return { ...describe('report', [job]), conclusion: undefined, artifact }
    })
  return { jobs: [...jobs, ...[...unclaimed].map((each) => describeAlone(each, run))], bundles }
}

/**
 * Returns a function that says where a run comes from, unless that is the default branch. A scheduled
 * workflow runs only there. For any other, `head_branch` may be a tag, or the branch of a pull request.
 */
function createOriginTest(api: Api, branch: string) {
  const compared = new Map<string, string | undefined>()
  return async (run: Run): Promise<string | undefined> => {
    const { event, head_sha: sha, head_branch: name } = run
    if (event === 'schedule') return undefined
    if (event.startsWith('pull_request')) return 'a pull request'
    if (!run.repository || run.head_repository?.id !== run.repository.id) return 'a fork'
    if (name !== branch) return JSON.stringify(name)
    if (!compared.has(sha)) {
      const Branch = z.object({ commit: z.object({ sha: Sha }) })
      const { commit } = await api.read(
        `branches/${encodeURIComponent(branch)}`,
        Branch,
        'a branch',
      )
      // GitHub responds with 404 if the commits have no common ancestor.
      const path = `compare/${commit.sha}...${sha}`
      const found = await api.find(path, z.object({ status: z.string() }), 'a comparison')
      compared.set(sha, found?.status)
    }
    const isOnBranch = ['identical', 'behind'].includes(compared.get(sha) ?? '')
    return isOnBranch ? undefined : `a tag or a removed commit (${sha.slice(0, 10)})`
  }
}
