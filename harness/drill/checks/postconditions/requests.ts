import { type LoggedRequest, readAwsRequests } from '../../../cluster/aws/aws.ts'
import { ofType } from '../../../verdict/judge/timeline.ts'
import type { Condition } from './condition.ts'
import * as decide from './requests.decide.ts'

/**
 * A script without `set -e`, or `curl` without `-f`, goes on after a refusal. So this condition asks
 * the servers: Vault's audit logs, and the request log of LocalStack.
 */
export const noWriteRefused = (rules: decide.RefusalRules): Condition => ({
  id: 'no-write-refused',
  title: 'each refused write succeeded later',
  prepare({ cluster, events }) {
    const begun = events.clock.now()
    const offsetMs = cluster.now() - begun
    return async () => {
      const ended = events.clock.now()
      // The drill's own inventories are read before the first step and after the last.
      const steps = ofType(events.all, 'step').filter(({ from }) => from >= begun)
      const isOfProcedure = ({ atMs, isWrite }: LoggedRequest) => {
        const at = atMs - offsetMs
        return isWrite
          ? begun <= at && at <= ended
          : steps.some(({ from, to }) => from <= at && at <= to)
      }
      const [audit, ofAws] = await Promise.all([
        cluster.filterAuditLogs(decide.AUDIT_FILTER),
        readAwsRequests(cluster.data.awsUrl),
      ])
      const requests = [...decide.parseAuditLog(audit, rules), ...ofAws]
      const negated = steps.flatMap((step) => step.negated ?? [])
      return decide.noWriteRefused(requests.filter(isOfProcedure), rules, negated)
    }
  },
})
