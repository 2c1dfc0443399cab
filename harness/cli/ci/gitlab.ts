/** Reads the history of a project on GitLab. A job outlives its artifacts, and a retry is a new job. */

import { z } from 'zod'
import { latest } from '../../evidence/collection.ts'
import type { Api } from './api.ts'
import { type History, type Service, Time } from './history.ts'

export const GITLAB: Service = {
  locate: (name) =>
    `${process.env.CI_API_V4_URL ?? 'https://gitlab.com/api/v4'}/projects/${encodeURIComponent(name)}`,
  tokenVariable: 'GITLAB_TOKEN',
  readHistory,
}

/** The names in `gitlab.liquid`. */
const SIGNING_JOB = /^vault-drill(-sign|-docker|-kubernetes|-backups)?$/

const GitLabJob = z.object({
  id: z.int(),
  name: z.string(),
  status: z.string(),
  created_at: Time,
  artifacts_file: z.unknown().optional(),
  ref: z.string(),
  tag: z.boolean(),
  pipeline: z.object({ id: z.int(), source: z.string() }),
})
type GitLabJob = z.infer<typeof GitLabJob>

const Schedule = z.object({
  id: z.int(),
  ref: z.string(),
  cron: z.string(),
  cron_timezone: z.string().nullish(),
  created_at: Time,
})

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
  // The nights of a schedule that was deactivated are missing too.
  const schedules = await api.list(
    'pipeline_schedules?per_page=100',
    z.array(Schedule),
    'a list of schedules',
  )
  // A schedule may be older than our job in its pipelines.
  const ours = all.filter(({ name }) => name.startsWith('vault-drill'))
  const before = all.find(
    ({ id, pipeline }) =>
      pipeline.source === 'schedule' &&
      ours.every((each) => each.id > id && each.pipeline.id !== pipeline.id),
  )
  return {
    jobs: own.map((job) => ({
      id: `job-${job.id}`,
      at: job.created_at,
      job: job.name,
      isNight: job.pipeline.source === 'schedule' && job.name !== 'vault-drill-backups',
      conclusion: job.status,
      artifact: toArtifact(job),
      isRunning: !['success', 'failed', 'canceled'].includes(job.status),
    })),
    foreign: signing.flatMap((job) => {
      const origin = findOrigin(job, branch)
      return origin === undefined ? [] : { ...toArtifact(job), origin }
    }),
    schedules: schedules
      .filter(({ ref }) => ref.replace(/^refs\/heads\//, '') === branch)
      .map(({ cron, cron_timezone: zone, created_at: created }) => {
        const start = latest(created, before?.created_at ?? created)
        return { cron, timezone: zone || 'UTC', since: start }
      }),
    bundles: [],
    numbered: {},
  }
}

/** The `ref` of a merge request's job can be the name of its source branch, also in a fork. */
function findOrigin({ ref, tag, pipeline }: GitLabJob, branch: string): string | undefined {
  if (/(merge|pull)_request/.test(pipeline.source)) return 'a merge request'
  if (tag) return 'a tag'
  return ref === branch ? undefined : JSON.stringify(ref)
}
