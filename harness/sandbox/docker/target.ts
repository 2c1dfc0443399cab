import { REGION } from '../../cluster/aws/aws.ts'
import { namesOf } from '../../cluster/cluster.ts'
import type { SandboxTarget } from '../../cluster/target.ts'
import { ANY_TRANSIT_ADDRESS, autoUnsealFor } from '../../cluster/transit.ts'
import { auditFilesOf, sandboxOf } from '../../cluster/vault/config.ts'
import { readUserConfig } from '../../cluster/vault/user-config.ts'
import { readFile } from '../../lib/read-file.ts'
import { Secret } from '../../lib/secret.ts'
import { STUBS } from './stubs/table.ts'

/** The Docker target: containers that imitate systemd hosts, behind HAProxy. */
export const DOCKER: SandboxTarget = {
  name: 'docker',
  title: 'Docker',
  offers: [
    'admin',
    'rootShell',
    'process',
    'machine',
    'firewall',
    'partitions',
    'shaping',
    'awsLink',
    'disk',
    'memory',
    'certificates',
    'balancer',
    'logins',
    'release',
    'load',
    'applications',
    'monitoring',
    'regions',
    'database',
    'transit',
  ],
  operator: { platform: 'systemd', stubs: STUBS },
  dropsStandbyWithinMs: 3000, // two health checks of HAProxy that time out, and their intervals
  filesOf: ({ server, alerts }) => ({
    config: server.config,
    alerts: alerts?.rules,
    labels: alerts?.labels,
  }),
  read: ({ config }) => ({ config: config ? readFile(config, readUserConfig) : undefined }),
  completesConfig: false,
  sandboxOf(release, options, plugin) {
    const names = namesOf(options)
    const transit = { address: ANY_TRANSIT_ADDRESS, token: new Secret('') }
    return sandboxOf({
      ...release,
      clusterName: '',
      network: names,
      paths: names.paths,
      peers: names.hosts,
      node: '<host>',
      ip: '<ip>',
      seal: autoUnsealFor(options, { keyId: names.kmsAlias, region: REGION }, transit),
      plugin,
      audit: auditFilesOf(names.paths, options),
      options,
    })
  },
  namesOf: (site) => site,
  nodesOf: (_, options) => namesOf(options).hosts,
  lacks: () => undefined,
  obstacle: ({ isLocal }, { secondRegion }) =>
    secondRegion && !isLocal
      ? 'two regions need a DNS server that clients cannot reach from here. Use the container image: docs/container.md'
      : undefined,
  images: [],
  cores: 1,
}
