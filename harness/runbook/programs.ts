import { readFileSync } from 'node:fs'
import { join } from 'node:path'

/** They reach hosts. */
const IN_DOCKER = [
  ...['ssh', 'scp', 'rsync', 'terraform', 'systemctl', 'journalctl', 'service'],
  ...['docker', 'docker-compose', 'podman'],
]
const IN_KUBERNETES = ['kubectl', 'helm']

/** Programs that the operator's host has only on another target. */
export const missingOn = (on?: 'kubernetes'): readonly string[] =>
  on === undefined ? IN_KUBERNETES : IN_DOCKER

/** All programs of the operator's host, with the words of bash. */
export const PROGRAMS: ReadonlySet<string> = new Set([
  ...readFileSync(join(import.meta.dirname, 'programs.txt'), 'utf8').split(/\s+/),
  ...['vault', 'bao', 'aws', 'sudo', 'drill-secret', ...IN_DOCKER, ...IN_KUBERNETES],
])
