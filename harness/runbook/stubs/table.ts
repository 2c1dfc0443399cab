import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { File } from '../../docker/containers.ts'
import { BIN } from '../terminal.ts'
import { aptGet } from './apt-get.ts'
import { ec2, route53 } from './aws.ts'
import { keys } from './keys.ts'
import { psql } from './psql.ts'
import { snapshot } from './snapshot.ts'
import { ssh } from './ssh.ts'
import type { Stub } from './stub.ts'
import { journalctl, systemctl } from './systemctl.ts'
import { terraform } from './terraform.ts'

/** All stubs. Their names are installed as `bin/relay`, which passes each call to the harness. */
const STUBS: readonly Stub[] = [
  aptGet,
  ec2,
  journalctl,
  keys,
  psql,
  route53,
  snapshot,
  ssh,
  systemctl,
  terraform,
]

/** The stub that is called by this name. */
export const stubOf = (name: string): Stub | undefined =>
  STUBS.find(({ names }) => names.includes(name))

/** Programs of `bin/` by the names under which procedures call them. */
export const PROGRAMS: Readonly<Record<string, readonly string[]>> = {
  relay: [
    ...STUBS.flatMap(({ names }) => names),
    ...['relay', 'curl-snapshot'],
    ...['with-keys'],
    ...['scp', 'rsync'],
    ...['runbook', 'hint', 'typed'],
  ],
  vault: ['vault', 'bao'],
  docker: ['docker', 'docker-compose', 'podman'],
  aws: ['aws'],
  curl: ['curl'],
  service: ['service'],
  su: ['su'],
  sudo: ['sudo'],
  endless: ['tail', 'ping'],
}

/** A program of `bin/` as files for a container, one for each of its names in `PROGRAMS`. */
export const filesOf = (program: string): readonly File[] => {
  const content = readFileSync(join(import.meta.dirname, '../bin', program))
  const names = PROGRAMS[program] ?? []
  return names.map((name) => ({ path: `${BIN}/${name}`, content, mode: 0o755 }))
}
