import { type LoggedRequest, readAwsRequests } from '../../../cluster/aws/aws.ts'
import type { EventLog } from '../../../verdict/record/event-log.ts'
import { ofType } from '../../../verdict/record/find-events.ts'
import type { Condition, ProcedureRun } from './condition.ts'
import * as decide from './requests.decide.ts'

/**
 * A script without `set -e`, or `curl` without `-f`, goes on after a refusal. So this condition asks
 * the servers.
 */
export const noWriteRefused = (rules: decide.RefusalRules): Condition => ({
  id: 'no-write-refused',
  title: "the procedure's writes were accepted",
  prepare({ cluster, events, probeRequests }) {
    const begun = events.clock.now()
    return async () => {
      const negated = listUserSteps(events, begun).flatMap((step) => step.negated ?? [])
      const requests = await readUserRequests({ cluster, events, probeRequests, ...rules }, begun)
      return decide.noWriteRefused(requests, rules, negated)
    }
  },
})

type Source = Pick<ProcedureRun, 'cluster' | 'events' | 'probeRequests'> & {
  hasOtherClients: boolean
}

/**
 * Returns the requests that the user's procedures have sent, the oldest first. They come from Vault's
 * audit logs, and from the request log of LocalStack.
 * @param sinceMs on the clock of the run
 */
export async function readUserRequests(
  source: Source,
  sinceMs: number,
): Promise<readonly LoggedRequest[]> {
  const { cluster, hasOtherClients, probeRequests } = source
  const readVault = async () =>
    decide.parseAuditLog(await cluster.filterAuditLogs(decide.AUDIT_FILTER), { hasOtherClients })
  const both = [readDuringSteps(source, sinceMs, readVault), readUserAwsRequests(source, sinceMs)]
  return (await Promise.all(both))
    .flat()
    .filter(({ name }) => !probeRequests?.has(name))
    .toSorted((a, b) => a.atMs - b.atMs)
}

/** Like {@link readUserRequests}, but only for AWS. */
export const readUserAwsRequests = (source: Pick<Source, 'cluster' | 'events'>, sinceMs: number) =>
  readDuringSteps(source, sinceMs, () => readAwsRequests(source.cluster.data.awsUrl))

async function readDuringSteps(
  { cluster, events }: Pick<Source, 'cluster' | 'events'>,
  sinceMs: number,
  read: () => Promise<readonly LoggedRequest[]>,
): Promise<readonly LoggedRequest[]> {
  const steps = listUserSteps(events, sinceMs)
  if (steps.length === 0) return []
  const offsetMs = cluster.now() - events.clock.now()
  const isInStep = (at: number) => steps.some(({ from, to }) => from <= at && at <= to + SLACK_MS)
  return (await read()).filter(({ atMs }) => isInStep(atMs - offsetMs))
}

/** Both clocks are read in whole milliseconds. */
const SLACK_MS = 2

const listUserSteps = (events: EventLog, sinceMs: number) =>
  ofType(events.all, 'step').filter(({ from, origin }) => origin === 'user' && from >= sinceMs)
