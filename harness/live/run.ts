import { isDeepStrictEqual } from 'node:util'
import type { Job } from '../drill/run.ts'
import type { RunFolder } from '../drill/run-folder.ts'
import type { Secret } from '../lib/secret.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import type { Event } from '../verdict/record/record.ts'
import type { RunFile } from '../verdict/record/run-file.ts'
import type { RunHeader } from '../verdict/record/run-header.ts'
import { findSecrets } from '../verdict/record/secrets.ts'
import type { Verdict } from '../verdict/record/verdict.ts'
import { runLiveDrill } from './live-drill.ts'
import { checkJob } from './plan.ts'
import { type PreflightResult, preflight } from './preflight.ts'
import { type RehearsalOptions, rehearse } from './rehearsal.ts'
import { enter } from './session.ts'

type LiveRunOptions = Omit<RehearsalOptions, 'onEvent'> & {
  readonly cleared: PreflightResult
  readonly folder: RunFolder
  readonly host: RunHeader['host']
  /** The scenarios of the confirmed plan. */
  readonly jobs: readonly Job[]
  readonly onEvent: (job: Job, event: Event) => void
  readonly onVerdict: (job: Job, verdict: Verdict, isFinal: boolean) => void
}

/**
 * Runs scenarios on one of the user's clusters, one after the other, until one does not pass or
 * meets a stop condition.
 * @throws {WrongInput} when a pre-flight or a rehearsal fails. Earlier scenarios stay in the folder.
 */
export async function runLiveJobs(options: LiveRunOptions): Promise<RunFile> {
  const { folder, jobs, signal } = options
  const secrets: Secret[] = []
  try {
    for (const [i, job] of jobs.entries()) {
      const cleared = i === 0 ? options.cleared : await repeatPreflight(options.cleared)
      if (signal.aborted || !(await runJob(job, { ...options, cleared }, secrets))) break
    }
  } catch (error) {
    folder.close(await findSecrets(folder.path, secrets))
    throw error
  }
  return folder.close(await findSecrets(folder.path, secrets))
}

/** Repeats the pre-flight. @throws {WrongInput} if it fails, or the consent has changed */
export async function repeatPreflight(first: PreflightResult): Promise<PreflightResult> {
  const cleared = await preflight(first.name, first.project)
  if (isDeepStrictEqual(cleared.consent.written, first.consent.written)) return cleared
  throw new WrongInput('the consent has changed since the plan was confirmed')
}

/** Runs one scenario, and returns whether the next one may run. */
async function runJob(job: Job, options: LiveRunOptions, secrets: Secret[]): Promise<boolean> {
  const { folder, host, askWho, onVerdict } = options
  const onEvent = (event: Event) => options.onEvent(job, event)
  const { faults, rehearsal } = await checkJob(options.cleared, job)
  const rehearsedOn =
    rehearsal && (await rehearse(rehearsal, options.cleared, job, { ...options, onEvent }))
  // Repeat the pre-flight: the consent, token or backup may have expired during the rehearsal.
  const cleared = rehearsal ? await repeatPreflight(options.cleared) : options.cleared
  const names = faults.map(({ kind }) => kind.name)
  const cluster = await enter(cleared, job.plan, names, options.signal)
  const { signal, noFurtherFault } = cluster.stop
  try {
    const verdict = await runLiveDrill(cluster, {
      ...job,
      folder: folder.begin(job.plan, host),
      rehearsedOn,
      askWho: askWho?.(signal),
      onEvent,
    })
    folder.end(job.plan, verdict)
    onVerdict(job, verdict, true)
    return verdict.result === 'passed' && !noFurtherFault.aborted
  } finally {
    // Release the cluster, in case the drill failed before it could do so. `leave` is idempotent.
    await cluster.leave({ add: () => {} })
    secrets.push(...cluster.secrets)
    cluster.close()
  }
}
