/**
 * No CI service can be reached from a test, so a local server gives the responses of their APIs. It
 * has the states that their documentation names: expired and deleted artifacts and runs, re-runs,
 * pages, redirected downloads and rate limits.
 */

import { once } from 'node:events'
import { createServer, type RequestListener } from 'node:http'
import type { AddressInfo } from 'node:net'
import { stringify } from 'yaml'
import { hours } from '../../harness/lib/time.ts'

/** A job of the generated workflow, with GitHub's names and conclusions. */
export type CiJob = {
  /** The default is `drill`. */
  readonly name?: string
  /** The default is `success`. `null` is a job that has not ended. */
  readonly conclusion?: string | null
  readonly attempt?: number
  /** GitHub lists a job again if only other jobs of its run were repeated. */
  readonly startedIn?: number
  /** The name of its artifact for `readZip`. Without it, the job has none. */
  readonly zip?: string | undefined
  readonly artifactName?: string
  /** The listing still has the artifact, as expired or as if it were there. */
  readonly state?: 'expired' | 'gone'
}

/** A workflow run or a pipeline. It is a scheduled one of the default branch `trunk`, unless it says otherwise. */
export type CiRun = {
  readonly number: number
  readonly at: string
  readonly jobs: readonly CiJob[]
  /** GitHub's event, or GitLab's source. */
  readonly event?: string
  readonly branch?: string
  readonly isOfFork?: true
  readonly isTag?: true
  /** How its commit compares with the default branch. */
  readonly comparison?: string
  readonly workflow?: string
}

/** What the server has. It may be changed while the server runs. */
export type CiApi = {
  runs: readonly CiRun[]
  repository: object
  crons: readonly string[]
  /** When the file of the job was first committed. */
  createdAt: string
  /** After this time, a run is gone with its artifacts. */
  retentionDays?: number
  pageSize?: number
  /** The text of the job's file, in place of one with `crons`. `null` is a file that was deleted. */
  jobFile?: string | null | undefined
  /** The next requests get these responses. */
  refusals?: (readonly [status: number, headers: Record<string, string>, body?: string])[]
  readonly readZip: (name: string) => Buffer
}

async function listen(listener: RequestListener) {
  const server = createServer(listener).listen(0, '127.0.0.1')
  await once(server, 'listening')
  return { server, address: `http://127.0.0.1:${(server.address() as AddressInfo).port}` }
}

/**
 * Serves the repository `acme/dr` as GitHub and as GitLab do. Only the token `right` may read it.
 * `getEnv` returns the variables that lead `evidence collect` to this server.
 */
export async function serveCiApi(api: CiApi) {
  const storage = await listen(({ url = '', headers }, response) => {
    const zip = api.readZip(decodeURIComponent(url.slice(1)))
    response.writeHead(headers.authorization ? 400 : 200, { connection: 'close' }).end(zip)
  })
  const { server, address } = await listen(({ url = '', headers }, response) => {
    response.setHeader('connection', 'close')
    const [status, refusal, text] = api.refusals?.shift() ?? []
    if (status) return void response.writeHead(status, refusal).end(text)
    const { pathname, searchParams } = new URL(url, 'http://localhost')
    const found =
      headers.authorization === 'Bearer right' ? respond(api, pathname, searchParams) : undefined
    if (found === undefined) return void response.writeHead(404).end('{}')
    if ('zip' in found) {
      const location = `${storage.address}/${encodeURIComponent(found.zip ?? '')}`
      return void response.writeHead(found.zip ? 302 : 410, { location }).end()
    }
    if ('body' in found) return void response.end(JSON.stringify(found.body))
    const [page, size] = [Number(searchParams.get('page') ?? 1), api.pageSize ?? 100]
    const items = found.items.slice((page - 1) * size, page * size)
    searchParams.set('page', `${page + 1}`)
    // GitHub's links have the ID of the repository in place of its name.
    if (found.items.length > page * size)
      response.setHeader('link', `<${address}/repositories/7?${searchParams}>; rel="next"`)
    response.end(JSON.stringify(found.key ? { [found.key]: items } : items))
  })
  return {
    getEnv: (token = 'right') => ({
      GITHUB_API_URL: address,
      CI_API_V4_URL: address,
      GH_TOKEN: token,
      GITLAB_TOKEN: token,
    }),
    [Symbol.dispose]() {
      for (const each of [server, storage.server]) each.close()
    },
  }
}

type Found =
  | { readonly body: object }
  | { readonly items: readonly object[]; readonly key?: string }
  | { readonly zip: string | undefined }

/** The ID of a job, and of its artifact. */
const getJobId = ({ number }: CiRun, index: number): number => 100 * number + index

function respond(api: CiApi, pathname: string, query: URLSearchParams): Found | undefined {
  const oldest = Date.now() - hours(24 * (api.retentionDays ?? Infinity))
  const runs = api.runs
    .filter(({ at }) => Date.parse(at) > oldest)
    .sort((a, b) => b.number - a.number)
  const jobs = runs.flatMap((run) =>
    run.jobs
      .map((job, i) => {
        return {
          run,
          id: getJobId(run, i),
          name: 'drill',
          conclusion: 'success',
          attempt: 1,
          ...job,
        }
      })
      .reverse(),
  )
  const [, service, path = ''] =
    /^\/(repos\/acme\/dr|projects\/acme%2Fdr)\/?(.*)/.exec(pathname) ?? []
  const [, download] = /^(?:actions\/artifacts|jobs)\/(\d+)\/(?:zip|artifacts)$/.exec(path) ?? []
  const owner = jobs.find(({ id }) => `${id}` === download)
  if (service === undefined) return undefined
  if (owner) return { zip: owner.state ? undefined : owner.zip }
  if (path === '') return { body: api.repository }
  return service.startsWith('repos')
    ? askGitHub(api, runs, jobs, path)
    : askGitLab(api, jobs, path, query)
}

function serveJobFile({ jobFile }: CiApi, usual: object): Found | undefined {
  if (jobFile === null) return undefined
  return { body: { content: Buffer.from(jobFile ?? stringify(usual)).toString('base64') } }
}

type Listed = CiJob & { run: CiRun; id: number; name: string; attempt: number }

function askGitHub(
  api: CiApi,
  runs: readonly CiRun[],
  jobs: readonly Listed[],
  path: string,
): Found | undefined {
  const getFile = ({ workflow = 'vault-drill.yml' }: CiRun) => workflow
  const describe = (run: CiRun) => ({
    id: run.number,
    run_number: run.number,
    created_at: run.at,
    event: run.event ?? 'schedule',
    head_sha: `c${run.number}`,
    head_branch: run.branch ?? 'trunk',
    repository: { id: 7 },
    head_repository: { id: run.isOfFork ? 8 : 7 },
    conclusion: run.jobs[0] ? (run.jobs.at(-1)?.conclusion ?? 'success') : 'startup_failure',
    path: `.github/workflows/${getFile(run)}`,
  })
  if (path === 'branches/trunk') return { body: { commit: { sha: 'abc' } } }
  if (path === 'actions/artifacts') {
    const items = jobs
      .filter(({ zip }) => zip)
      .map(({ run, id, name, attempt, artifactName, state }) => ({
        id,
        name:
          artifactName ??
          `${name === 'report' ? 'collected' : `evidence-${name}`}-${run.number}-${attempt}`,
        created_at: run.at,
        expired: state === 'expired',
        workflow_run: {
          id: run.number,
          repository_id: 7,
          head_repository_id: run.isOfFork ? 8 : 7,
        },
      }))
    return { key: 'artifacts', items }
  }
  const [, file, ofRuns] = /workflows\/([^/]+)(\/runs)?$/.exec(path) ?? []
  if (file) {
    const own = runs.filter((run) => getFile(run) === file)
    if (own.length === 0 && runs.length > 0) return undefined
    if (ofRuns) return { key: 'workflow_runs', items: own.map(describe) }
    if (!path.startsWith('contents')) return { body: { created_at: api.createdAt } }
    return serveJobFile(api, { on: { schedule: api.crons.map((cron) => ({ cron })) } })
  }
  const run = runs.find(({ number }) => `${number}` === /\d+/.exec(path)?.[0])
  if (run === undefined) return undefined
  if (path.startsWith('compare/'))
    return run.comparison ? { body: { status: run.comparison } } : undefined
  if (!path.endsWith('/jobs')) return { body: describe(run) }
  const items = jobs
    .filter((job) => job.run === run)
    .map(({ id, name, conclusion, attempt, startedIn = attempt }) => ({
      id,
      name,
      conclusion,
      run_attempt: attempt,
      status: conclusion ? 'completed' : 'in_progress',
      started_at: new Date(Date.parse(run.at) + hours(startedIn)).toISOString(),
      steps:
        name === 'report' && conclusion
          ? [{ name: 'Keep the collected runs', conclusion: 'success' }]
          : [],
    }))
  return { key: 'jobs', items }
}

const STATUSES: Readonly<Record<string, string>> = { failure: 'failed', cancelled: 'canceled' }

/** The project has no pipeline schedule, as if each had been deleted. */
function askGitLab(api: CiApi, jobs: readonly Listed[], path: string, query: URLSearchParams) {
  const file = '.gitlab/vault-drill.yml'
  if (path === `repository/files/${encodeURIComponent(file)}` && query.get('ref') === 'trunk')
    return serveJobFile(api, { '.vault-drill': { variables: { SCHEDULE: api.crons[0] } } })
  if (path === 'repository/commits' && query.get('path') === file) {
    const times = [new Date().toISOString(), api.createdAt]
    return { items: times.map((at, i) => ({ id: `c${i}`, committed_date: at })) }
  }
  const items = jobs.map(({ run, id, name, conclusion, zip, state }) => ({
    id,
    name: name === 'build' ? name : `vault-drill-${name}`.replace(/-drill-drill/, '-drill'),
    status: conclusion ? (STATUSES[conclusion] ?? conclusion) : 'running',
    created_at: run.at.replace('Z', '+00:00'),
    artifacts_file: zip && state !== 'expired' ? { filename: 'artifacts.zip' } : undefined,
    ref: run.branch ?? 'trunk',
    tag: run.isTag ?? false,
    pipeline: { id: run.number, source: run.event ?? 'schedule' },
  }))
  return path === 'jobs' ? { items } : undefined
}
