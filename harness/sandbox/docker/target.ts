import { REGION } from '../../cluster/aws/aws.ts'
import { resolveSiteNames } from '../../cluster/cluster.ts'
import type { SandboxTarget } from '../../cluster/target.ts'
import { ANY_TRANSIT_ADDRESS, chooseAutoUnseal } from '../../cluster/transit.ts'
import { buildNodeOverrides, listAuditFiles } from '../../cluster/vault/config.ts'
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
  listServerFiles: ({ server, alerts }) => ({
    config: server.config,
    alerts: alerts?.rules,
    labels: alerts?.labels,
  }),
  read: ({ config }) => ({ config: config ? readFile(config, readUserConfig) : undefined }),
  completesConfig: false,
  buildOverrides(release, options, plugin) {
    const names = resolveSiteNames(options)
    const transit = { address: ANY_TRANSIT_ADDRESS, token: new Secret('') }
    return buildNodeOverrides({
      ...release,
      clusterName: '',
      network: names,
      paths: names.paths,
      peers: names.hosts,
      node: '<host>',
      ip: '<ip>',
      seal: chooseAutoUnseal(options, { keyId: names.kmsAlias, region: REGION }, transit),
      plugin,
      audit: listAuditFiles(names.paths, options),
      options,
    })
  },
  adaptNames: (site) => site,
  listNodeNames: (_, options) => resolveSiteNames(options).hosts,
  lacks: () => undefined,
  obstacle: ({ isLocal }, { secondRegion }) =>
    secondRegion && !isLocal
      ? 'two regions need a DNS server that clients cannot reach from here. Use the container image: docs/container.md'
      : undefined,
  images: [],
  cores: 1,
}
