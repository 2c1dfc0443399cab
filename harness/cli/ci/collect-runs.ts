/** Downloads the runs that the job of `init --ci` has kept, through the REST API of GitHub or GitLab. */

import { existsSync, globSync, mkdirSync, mkdtempSync, renameSync, rmSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { z } from 'zod'
import { extract } from '../../evidence/extract.ts'
import { say } from '../../lib/say.ts'
import { minutes } from '../../lib/time.ts'
import { getErrorMessage } from '../../lib/until.ts'
import { WrongInput } from '../../lib/wrong-input.ts'

type Artifact = { name: string; day: string; path: string; isExpired: boolean }

type Service = {
  /** The URL below which the paths of a repository lie. */
  readonly locate: (repository: string) => string
  readonly tokenVariable: string
  /** Lists the artifacts, the newest first. A page has 100. */
  readonly listing: string
  readonly Page: z.ZodType<readonly Artifact[]>
}

const GitHubArtifact = z
  .object({ id: z.int(), name: z.string(), created_at: z.string(), expired: z.boolean() })
  .transform(({ id, name, created_at: day, expired: isExpired }) => {
    // Any workflow can upload under any name, so only the ID tells two artifacts apart.
    const own = name.startsWith('evidence-') ? `evidence-${id}` : name
    return { name: own, day, isExpired, path: `actions/artifacts/${id}/zip` }
  })

const GitLabJob = z
  .object({
    id: z.int(),
    name: z.string(),
    created_at: z.string(),
    artifacts_file: z.unknown().optional(),
  })
  .transform(({ id, name, created_at: day, artifacts_file: file }) => {
    const isSigning = /^vault-drill(-sign)?$/.test(name)
    const path = `jobs/${id}/artifacts`
    return { name: isSigning ? `evidence-${id}` : name, day, isExpired: !file, path }
  })

const SERVICES: Readonly<Record<string, Service>> = {
  github: {
    locate: (name) => `${process.env.GITHUB_API_URL ?? 'https://api.github.com'}/repos/${name}`,
    tokenVariable: 'GH_TOKEN',
    listing: 'actions/artifacts?per_page=100',
    Page: z.object({ artifacts: z.array(GitHubArtifact) }).transform((page) => page.artifacts),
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
 * Downloads each signed run since a day into a folder of its own below `out`, unless it is there.
 * Nothing is verified here, because the audit report does that.
 * @param source `github:OWNER/REPOSITORY` or `gitlab:GROUP/PROJECT`
 * @throws {WrongInput} without a token, or if a request fails. The finished downloads stay.
 */
export async function collectRuns(source: string, since: string, out: string) {
  const [, name = '', repository = ''] =
    /^(github|gitlab):([\w.-]+(?:\/[\w.-]+)+)$/.exec(source) ?? []
  const service = SERVICES[name]
  if (!service)
    throw new WrongInput(`${source}: expected github:OWNER/REPOSITORY or gitlab:GROUP/PROJECT`)
  const get = connect(service, repository)
  const counts = { downloaded: 0, present: 0 }
  for (let page = 1; page <= MAX_PAGES; page++) {
    const listed = service.Page.safeParse(
      await (await get(`${service.listing}&page=${page}`)).json(),
    )
    if (!listed.success) throw new WrongInput(`${source} did not respond with a list of artifacts`)
    const recent = listed.data.filter(({ day }) => day >= since)
    if (recent.length === 0) return counts
    for (const { name, day, path, isExpired } of recent) {
      if (!/^evidence-[\d-]+$/.test(name)) continue
      if (existsSync(join(out, name))) counts.present++
      else if (isExpired)
        say(`missing: ${name} of ${day.slice(0, 10)} has expired, or was never stored`)
      else if (await saveRun(await get(path), join(out, name))) counts.downloaded++
      else say(`missing: ${name} of ${day.slice(0, 10)} holds no run`)
    }
  }
  throw new WrongInput(`${source} has more than ${MAX_PAGES} pages of artifacts since ${since}`)
}

/** `fetch` drops the token when a download is redirected to another host. */
function connect({ locate, tokenVariable }: Service, repository: string) {
  const token = process.env[tokenVariable]
  if (!token) throw new WrongInput(`set ${tokenVariable} to a token that may read the artifacts`)
  return async (path: string) => {
    const url = `${locate(repository)}/${path}`
    const headers = { authorization: `Bearer ${token}` }
    const response = await fetch(url, { headers, signal: AbortSignal.timeout(minutes(10)) }).catch(
      (cause) => {
        throw new WrongInput(`${url} cannot be read: ${getErrorMessage(cause)}`, { cause })
      },
    )
    if (response.ok) return response
    throw new WrongInput(
      `${url} responded with ${response.status}; check the name and ${tokenVariable}`,
    )
  }
}

/** Returns whether the zip file had a run. The folder appears only when it is complete. */
async function saveRun({ body }: Response, folder: string): Promise<boolean> {
  mkdirSync(dirname(folder), { recursive: true })
  const draft = mkdtempSync(join(dirname(folder), '.download-'))
  try {
    await writeFile(join(draft, 'artifact.zip'), body ?? '')
    await extract(join(draft, 'artifact.zip'), 'zip', join(draft, 'files'))
    const [file] = globSync(['files/run.json', 'files/*/run.json'], { cwd: draft })
    if (file) renameSync(join(draft, dirname(file)), folder)
    return file !== undefined
  } finally {
    rmSync(draft, { recursive: true })
  }
}
