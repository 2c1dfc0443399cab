import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { type OperatorHost, PLATFORMS, type Platform } from '../cluster/target.ts'

/** Programs that the operator's host has only on one platform. */
const OF_PLATFORM: Readonly<Record<Platform, readonly string[]>> = {
  systemd: [
    ...['ssh', 'scp', 'rsync', 'terraform', 'systemctl', 'journalctl', 'service'],
    ...['docker', 'docker-compose', 'podman'],
  ],
  kubernetes: ['kubectl', 'helm'],
}

/** The operator's host where nobody names a target. */
export const DEFAULT_HOST: OperatorHost = { platform: 'systemd', stubs: [] }

/** The platform that has a program which this host lacks. `undefined`: there is no such platform. */
export const otherPlatformOf = (program: string, host: OperatorHost): Platform | undefined =>
  PLATFORMS.find(
    (each) => !host.isReal && each !== host.platform && OF_PLATFORM[each].includes(program),
  )

/** Whether the nodes are hosts of the site, with their names and a login. */
export const hasLogins = (host: OperatorHost): boolean => OF_PLATFORM[host.platform].includes('ssh')

/** All programs of the operator's host, with the words of bash. */
export const PROGRAMS: ReadonlySet<string> = new Set([
  ...readFileSync(join(import.meta.dirname, 'programs.txt'), 'utf8').split(/\s+/),
  ...[
    'vault',
    'bao',
    'aws',
    'sudo',
    'drill-app',
    'drill-secret',
    ...Object.values(OF_PLATFORM).flat(),
  ],
])
