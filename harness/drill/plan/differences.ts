/** The caveats for the settings of docs/reference/differences.md that can change a result. */

import type { ClusterOptions } from '../../spec/cluster-options.ts'
import type { System } from './system.ts'

/** Lists how a scenario's sandbox is kinder than the defaults of its programs, or assumes them. */
export function listDifferences(cluster: ClusterOptions, system: System): string[] {
  const { target, runbook, project } = system
  const caveats = [
    target.offers.includes('balancer') &&
      cluster.healthCheck === undefined &&
      cluster.nodes !== 1 &&
      "default load balancer: outages include HAProxy's default health check (every 2 s, and only the leader gets traffic). To test yours, set site.health-check",
    Object.keys(runbook.procedures).length > 0 &&
      "host permissions not tested: your procedures run on hosts that trust the servers' CA, have all permissions, and give up on a lost host within 3 s; secret/ keeps 500 versions",
    project.site.container !== undefined &&
      !target.unusedKeys.includes('site.container') &&
      'systemctl works in the sandbox: your servers run in containers, so a procedure with systemctl, such as those of the built-in runbook, may fail on your hosts',
    project.backups.endpoint !== undefined &&
      'use of backups.endpoint not tested: the sandbox also answers for AWS, so a procedure that omits the endpoint or needs AWS KMS, such as those of the built-in runbook, may fail at your site',
    cluster.monitoring === 'real-time' &&
      'alert delays assumed: alert times assume that Prometheus scrapes every 15 s, and that Alertmanager waits 10 s',
    cluster.monitoring === 'quick' &&
      'faster monitoring: the built-in monitoring runs ten times faster, and the limits of its alerts are scaled too',
    cluster.secondRegion &&
      'simulated DNS: the DNS record has a TTL of 60 s, and a change takes effect at once',
    cluster.seal === 'transit' &&
      'small unsealing server: the unsealing server is one node with performance_multiplier = 1, so it restarts quickly',
  ]
  return caveats.filter((each) => typeof each === 'string')
}

/** Lists the caveats for the keys of the project file that have no effect in this sandbox. */
export function listUnusedSettings({ project, target, cluster }: System): readonly string[] {
  const keys = [...target.unusedKeys, ...(cluster.config ? ['server.raft'] : [])]
  const unused = keys.filter((key) => project.hasKey(key.split('.')))
  const { endpoint } = project.backups
  const caveats = [
    unused.length > 0 &&
      `settings not used: these keys of the project file have no effect on this cluster in ${target.title}: ${unused.join(', ')}`,
    endpoint !== undefined &&
      cluster.names.s3Origins?.length === 0 &&
      `backups.endpoint not used: the sandbox can stand in only for a DNS name. Replace ${endpoint} with $AWS_ENDPOINT_URL in runbook.substitutions`,
  ]
  return caveats.filter((each) => typeof each === 'string')
}
