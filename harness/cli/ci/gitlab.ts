/** Reads the history of a project on GitLab. A job outlives its artifacts, and a retry is a new job. */

import { z } from 'zod'
import { earliest } from '../../evidence/collection.ts'
import { readYamlValues } from '../../lib/yaml.ts'
import type { Api } from './api.ts'
import { EACH_NIGHT, type History, type Service, Time } from './history.ts'

export const GITLAB: Service = {
  locate: (name) =>
    `${process.env.CI_API_V4_URL ?? 'https://gitlab.com/api/v4'}/projects/${encodeURIComponent(name)}`,
  tokenVariable: 'GITLAB_TOKEN',
  readHistory,
}

/** The names in `gitlab.liquid`. */
const JOB_FILE = encodeURIComponent('.gitlab/vault-drill.yml')
const SIGNING_JOB = /^vault-drill(-sign|-docker|-kubernetes|-backups)?$/

const GitLabJob = z.object({
  id: z.int(),
  name: z.string(),
  status: z.string(),
  created_at: Time,
  artifacts_file: z.unknown().optional(),
  ref: z.string(),
  tag: z.boolean(),
  pipeline: z.object({ source: z.string() }),
})
type GitLabJob = z.infer<typeof GitLabJob>

async function readHistory(api: Api, branch: string, since: string): Promise<History> {
  // Pages by number end after 50,000 jobs.
  const path = 'jobs?pagination=keyset&order_by=id&sort=desc&per_page=100'
  const isOld = ({ created_at: at }: GitLabJob) => at < since
  const all = await api.list(path, z.array(GitLabJob), 'a list of jobs', isOld)
  const signing = all
    .filter((job) => !isOld(job) && SIGNING_JOB.test(job.name))
    .filter(({ status }) => status !== 'skipped' && status !== 'manual')
  const toArtifact = ({ id, created_at: at, artifacts_file: file }: GitLabJob) => {
    return { folder: `evidence-${id}`, at, path: `jobs/${id}/artifacts`, isExpired: !file }
  }
  const own = signing.filter((job) => findOrigin(job, branch) === undefined)
  const jobs = own.map((job) => ({
    id: `job-${job.id}`,
    at: job.created_at,
    job: job.name,
    isNight: job.pipeline.source === 'schedule' && job.name !== 'vault-drill-backups',
    conclusion: job.status,
    artifact: toArtifact(job),
    isRunning: !['success', 'failed', 'canceled'].includes(job.status),
  }))
  const { cron, committed = since } = await readJobFile(api, branch)
  // The job may have been in another file before.
  const start = jobs.reduce((first, { at }) => earliest(first, at), committed)
  return {
    jobs,
    foreign: signing.flatMap((job) => {
      const origin = findOrigin(job, branch)
      return origin === undefined ? [] : { ...toArtifact(job), origin }
    }),
    schedules: [{ cron, timezone: 'UTC', since: start }],
    bundles: [],
    numbered: {},
  }
}

const Commit = z.object({ id: z.string(), committed_date: Time })
const JobFile = z.object({
  '.vault-drill': z.object({ variables: z.object({ SCHEDULE: z.string() }) }),
})

/**
 * Reads which nights the job's file expects, and when that file reached the default branch. GitLab's
 * own schedules cannot tell that, because a deleted or edited one leaves no trace.
 */
async function readJobFile(api: Api, branch: string) {
  const ref = encodeURIComponent(branch)
  const path = `repository/commits?ref_name=${ref}&path=${JOB_FILE}&first_parent=true&per_page=100`
  const commits = await api.list(path, z.array(Commit), 'a list of commits')
  const File = z.object({ content: z.string() })
  const file = await api.find(`repository/files/${JOB_FILE}?ref=${ref}`, File, 'a file')
  const [values] = readYamlValues(Buffer.from(file?.content ?? '', 'base64').toString())
  const cron = JobFile.safeParse(values).data?.['.vault-drill'].variables.SCHEDULE ?? EACH_NIGHT
  return { cron, committed: commits.at(-1)?.committed_date }
}

/** The `ref` of a merge request's job can be the name of its source branch, also in a fork. */
function findOrigin({ ref, tag, pipeline }: GitLabJob, branch: string): string | undefined {
  if (/(merge|pull)_request/.test(pipeline.source)) return 'a merge request'
  if (tag) return 'a tag'
  return ref === branch ? undefined : JSON.stringify(ref)
}
