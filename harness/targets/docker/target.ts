import { namesOf } from '../../cluster/cluster.ts'
import type { Target } from '../../cluster/target.ts'
import { STUBS } from './stubs/table.ts'

/** Containers that stand for hosts with systemd, behind HAProxy. */
export const DOCKER: Target = {
  name: 'docker',
  title: 'Docker',
  offers: [
    'process',
    'machine',
    'firewall',
    'shaping',
    'awsLink',
    'disk',
    'certificates',
    'balancer',
    'logins',
    'load',
    'monitoring',
    'regions',
    'database',
  ],
  operator: { platform: 'systemd', stubs: STUBS },
  nodesOf: (_, options) => namesOf(options).hosts,
  lacks: () => undefined,
  cores: 1,
}
