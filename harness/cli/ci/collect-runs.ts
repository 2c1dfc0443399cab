/** Downloads the runs that the job of `init --ci` has kept, through the REST API of GitHub or GitLab. */

import { existsSync, globSync, mkdirSync, mkdtempSync, renameSync, rmSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { z } from 'zod'
import { extract } from '../../evidence/extract.ts'
import { getErrorMessage } from '../../lib/error-message.ts'
import { say } from '../../lib/say.ts'
import { minutes } from '../../lib/time.ts'
import { WrongInput } from '../../lib/wrong-input.ts'

type Artifact = {
  readonly name: string
  readonly day: string
  readonly path: string
  readonly isExpired: boolean
  readonly origin: Origin
  /** The ID of GitHub's workflow run. */
  readonly runId?: number | undefined
}

/** The branch of the repository itself that an artifact comes from, or what else has made it. */
type Origin = { readonly branch: string } | { readonly other: string }

type Service = {
  /** The URL below which the paths of a repository lie. */
  readonly locate: (repository: string) => string
  readonly tokenVariable: string
  /** Lists the artifacts, the newest first. A page has 100. */
  readonly listing: string
  readonly Page: z.ZodType<readonly Artifact[]>
  /** Asks for the origin of an artifact, if the listing can mistake it for a branch. */
  readonly confirmOrigin?: (api: Api, artifact: Artifact, branch: string) => Promise<Origin>
}

const GitHubRun = z.object({
  id: z.int().nullish(),
  repository_id: z.int().nullish(),
  head_repository_id: z.int().nullish(),
  head_branch: z.string().nullish(),
})

const GitHubArtifact = z
  .object({
    id: z.int(),
    name: z.string(),
    created_at: z.string(),
    expired: z.boolean(),
    workflow_run: GitHubRun.nullish(),
  })
  .transform(({ id, name, created_at: day, expired: isExpired, workflow_run: run }) => {
    // Any workflow can upload under any name, so only the ID tells two artifacts apart.
    const own = name.startsWith('evidence-') ? `evidence-${id}` : name
    const [path, origin] = [`actions/artifacts/${id}/zip`, findGitHubOrigin(run ?? {})]
    return { name: own, day, isExpired, path, origin, runId: run?.id ?? undefined }
  })

/** GitHub lists the artifacts of pull requests from forks, whose branches can have any name. */
function findGitHubOrigin(run: z.infer<typeof GitHubRun>): Origin {
  const { id, repository_id: own, head_repository_id: head, head_branch: branch } = run
  if (!id || !own || !branch) return { other: 'an unknown workflow run' }
  return head === own ? { branch } : { other: 'a fork' }
}

const GitLabJob = z
  .object({
    id: z.int(),
    name: z.string(),
    created_at: z.string(),
    artifacts_file: z.unknown().optional(),
    ref: z.string(),
    tag: z.boolean(),
    pipeline: z.object({ source: z.string() }),
  })
  .transform(({ id, name, created_at: day, artifacts_file: file, ref, tag, pipeline }) => {
    const own = /^vault-drill(-sign|-docker|-kubernetes)?$/.test(name) ? `evidence-${id}` : name
    const origin = findGitLabOrigin(ref, tag, pipeline.source)
    return { name: own, day, isExpired: !file, path: `jobs/${id}/artifacts`, origin }
  })

/** The `ref` of a merge request's job can be the name of its source branch, also in a fork. */
function findGitLabOrigin(ref: string, isTag: boolean, source: string): Origin {
  if (/(merge|pull)_request/.test(source)) return { other: 'a merge request' }
  return isTag ? { other: 'a tag' } : { branch: ref }
}

const SERVICES: Readonly<Record<string, Service>> = {
  github: {
    locate: (name) => `${process.env.GITHUB_API_URL ?? 'https://api.github.com'}/repos/${name}`,
    tokenVariable: 'GH_TOKEN',
    listing: 'actions/artifacts?per_page=100',
    Page: z.object({ artifacts: z.array(GitHubArtifact) }).transform((page) => page.artifacts),
    confirmOrigin: confirmGitHubOrigin,
  },
  gitlab: {
    locate: (name) =>
      `${process.env.CI_API_V4_URL ?? 'https://gitlab.com/api/v4'}/projects/${encodeURIComponent(name)}`,
    tokenVariable: 'GITLAB_TOKEN',
    listing: 'jobs?scope[]=success&scope[]=failed&per_page=100',
    Page: z.array(GitLabJob),
  },
}

const MAX_PAGES = 1000

/**
 * Downloads each run of the default branch since a day into a folder of its own below `out`, unless
 * it is there. Names each artifact that it skips. The audit report verifies the runs.
 * @param source `github:OWNER/REPOSITORY` or `gitlab:GROUP/PROJECT`
 * @throws {WrongInput} without a token, or if a request fails. The finished downloads stay.
 */
export async function collectRuns(source: string, since: string, out: string) {
  const [, name = '', repository = ''] =
    /^(github|gitlab):([\w.-]+(?:\/[\w.-]+)+)$/.exec(source) ?? []
  const service = SERVICES[name]
  if (!service)
    throw new WrongInput(`${source}: expected github:OWNER/REPOSITORY or gitlab:GROUP/PROJECT`)
  const api = connect(service, repository)
  const Repository = z.object({ default_branch: z.string().min(1) })
  const { default_branch: branch } = await api.read('', Repository, 'the default branch')
  const counts = { downloaded: 0, present: 0, skipped: 0 }

  /** Returns why the artifact is skipped, if it is. */
  async function collect(artifact: Artifact, { confirmOrigin }: Service) {
    const folder = join(out, artifact.name)
    const isPresent = existsSync(folder)
    const needsRequest = confirmOrigin && (isPresent || !artifact.isExpired)
    const foreign =
      describeForeign(artifact.origin, branch) ??
      (needsRequest && describeForeign(await confirmOrigin(api, artifact, branch), branch))
    if (foreign) return isPresent ? `${foreign}. Remove ${folder}, or the report reads it` : foreign
    if (!isPresent && artifact.isExpired) return 'has expired, or was never stored'
    const problem = isPresent ? undefined : await saveRun(await api.get(artifact.path), folder)
    if (problem === undefined) counts[isPresent ? 'present' : 'downloaded']++
    return problem
  }

  for (let page = 1; page <= MAX_PAGES; page++) {
    const path = `${service.listing}&page=${page}`
    const listed = await api.read(path, service.Page, 'a list of artifacts')
    const recent = listed.filter(({ day }) => day >= since)
    if (recent.length === 0) return counts
    for (const artifact of recent.filter(({ name }) => /^evidence-[\d-]+$/.test(name))) {
      const problem = await collect(artifact, service)
      if (problem === undefined) continue
      say(`skipped: ${artifact.name} of ${artifact.day.slice(0, 10)} ${problem}`)
      counts.skipped++
    }
  }
  throw new WrongInput(
    `${source} has more than ${MAX_PAGES} pages of artifacts since ${since}, which is too many to collect; choose a later --since`,
  )
}

/** Says where an artifact comes from, unless that is the default branch. */
function describeForeign(origin: Origin, defaultBranch: string): string | undefined {
  if ('branch' in origin && origin.branch === defaultBranch) return undefined
  const from = 'branch' in origin ? JSON.stringify(origin.branch) : origin.other
  return `comes from ${from}, and not from the default branch ${defaultBranch}`
}

/**
 * GitHub's `head_branch` is also the name of a tag, or the source branch of a pull request. A
 * scheduled workflow runs only on the default branch. Any other must have run one of its commits.
 */
async function confirmGitHubOrigin(api: Api, { runId }: Artifact, branch: string): Promise<Origin> {
  const Sha = z.string().regex(/^[\da-f]+$/)
  const Run = z.object({ event: z.string(), head_sha: Sha })
  const { event, head_sha: sha } = await api.read(`actions/runs/${runId}`, Run, 'a workflow run')
  if (event === 'schedule') return { branch }
  if (event.startsWith('pull_request')) return { other: 'a pull request' }
  const Branch = z.object({ commit: z.object({ sha: Sha }) })
  const { commit } = await api.read(`branches/${encodeURIComponent(branch)}`, Branch, 'a branch')
  const Comparison = z.object({ status: z.string() })
  const what = 'a comparison of two commits'
  // GitHub responds with 404 if the commits have no common ancestor.
  const { status } = await api.read(`compare/${commit.sha}...${sha}`, Comparison, what, {
    status: 'unrelated',
  })
  const isOnBranch = status === 'identical' || status === 'behind'
  return isOnBranch ? { branch } : { other: `a tag or a removed commit (${sha.slice(0, 10)})` }
}

type Api = ReturnType<typeof connect>

/** `fetch` drops the token when a download is redirected to another host. */
function connect({ locate, tokenVariable }: Service, repository: string) {
  const token = process.env[tokenVariable]
  if (!token)
    throw new WrongInput(
      `set ${tokenVariable} to a token that may read the CI artifacts of ${repository}`,
    )
  const toUrl = (path: string) => `${locate(repository)}${path && `/${path}`}`

  async function get(path: string, mayBeMissing = false): Promise<Response> {
    const url = toUrl(path)
    const headers = { authorization: `Bearer ${token}` }
    const response = await fetch(url, { headers, signal: AbortSignal.timeout(minutes(10)) }).catch(
      (cause) => {
        throw new WrongInput(`${url} cannot be read: ${getErrorMessage(cause)}`, { cause })
      },
    )
    if (response.ok || (mayBeMissing && response.status === 404)) return response
    const isTemporary = response.status === 429 || response.status >= 500
    const hint = isTemporary ? 'try again later' : `check the repository name and ${tokenVariable}`
    throw new WrongInput(`${url} responded with ${response.status}; ${hint}`)
  }

  /** @param ifMissing the result for the status 404, which is otherwise an error */
  async function read<T>(path: string, shape: z.ZodType<T>, what: string, ifMissing?: T) {
    const response = await get(path, ifMissing !== undefined)
    const body = await response.json().catch(() => undefined)
    const parsed = shape.safeParse(response.ok ? body : ifMissing)
    if (parsed.success) return parsed.data
    throw new WrongInput(
      `${toUrl(path)} did not respond with ${what}; check that ${tokenVariable} may read the repository and its artifacts`,
    )
  }

  return { get, read }
}

/** These errors say nothing about the artifact. To skip it then could hide a failed run. */
const HOST_ERRORS = ['ENOSPC', 'EDQUOT', 'EIO', 'EMFILE', 'ENFILE', 'ENOMEM']

/** Returns why the zip file gave no run, if it did not. The folder appears only when it is complete. */
async function saveRun({ body }: Response, folder: string): Promise<string | undefined> {
  mkdirSync(dirname(folder), { recursive: true })
  const draft = mkdtempSync(join(dirname(folder), '.download-'))
  try {
    await writeFile(join(draft, 'artifact.zip'), body ?? '')
    try {
      await extract(join(draft, 'artifact.zip'), 'zip', join(draft, 'files'))
    } catch (error) {
      const cause = (error as Error).cause as NodeJS.ErrnoException
      if (HOST_ERRORS.includes(cause.code ?? '')) throw error
      return `cannot be unpacked: ${getErrorMessage(cause)}`
    }
    const [file] = globSync(['files/run.json', 'files/*/run.json'], { cwd: draft })
    if (file === undefined) return 'holds no run'
    renameSync(join(draft, dirname(file)), folder)
    return undefined
  } finally {
    rmSync(draft, { recursive: true })
  }
}
