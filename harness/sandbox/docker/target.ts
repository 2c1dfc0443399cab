import { REGION } from '../../cluster/aws/aws.ts'
import { resolveSiteNames } from '../../cluster/cluster.ts'
import type { Target } from '../../cluster/target.ts'
import { ANY_TRANSIT_ADDRESS, chooseAutoUnseal } from '../../cluster/transit.ts'
import { buildSiteOverrides, listAuditFiles } from '../../cluster/vault/config.ts'
import { Secret } from '../../lib/secret.ts'
import { readConfigFile } from '../../project/user-config.ts'
import { leavesClientsAtStandbys } from './balancer.ts'
import { listLinkIps } from './layout.ts'
import { STUBS } from './stubs/table.ts'

/** The Docker target: containers that imitate systemd hosts, behind HAProxy. */
export const DOCKER: Target = {
  name: 'docker',
  title: 'Docker',
  offers: [
    'transit',
    'shaping',
    'disk',
    'memory',
    'certificates',
    'balancer',
    'logins',
    'monitoring',
    'regions',
    'database',
  ],
  operator: { platform: 'systemd', stubs: STUBS },
  leavesClientsAtStandbys: ({ healthCheck }) => leavesClientsAtStandbys(healthCheck),
  listServerFiles: ({ server, alerts }) => ({
    config: server.config,
    alerts: alerts?.rules,
    labels: alerts?.labels,
  }),
  read: ({ config }) => ({ config: config ? readConfigFile(config) : undefined }),
  completesConfig: false,
  buildOverrides(release, options) {
    const names = resolveSiteNames(options)
    const transit = { address: ANY_TRANSIT_ADDRESS, token: new Secret('') }
    return {
      ...release,
      ...buildSiteOverrides('<host>', names),
      peerIps: listLinkIps(names.hosts),
      ip: '<ip>',
      seal: chooseAutoUnseal(
        options,
        { keyId: names.kmsAlias, region: names.region ?? REGION },
        transit,
      ),
      audit: listAuditFiles(names.paths, options),
    }
  },
  adaptNames: (site) => site,
  unusedKeys: [],
  listNodeNames: (_, options) => resolveSiteNames(options).hosts,
  lacks: () => undefined,
  usesEngineFeatures: true,
  images: [],
  cores: 1,
}
