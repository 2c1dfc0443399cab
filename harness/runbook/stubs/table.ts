import { readFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import type { File } from '../../docker/containers.ts'
import type { SitePaths } from '../../record/plan.ts'
import { BIN, PATH } from '../terminal.ts'
import { aptGet } from './apt-get.ts'
import { aws, route53 } from './aws.ts'
import { docker } from './docker.ts'
import { journalctl } from './journalctl.ts'
import { drillSecret } from './keys.ts'
import { processes } from './processes.ts'
import { psql } from './psql.ts'
import { snapshot } from './snapshot.ts'
import { rsync, scp, ssh } from './ssh.ts'
import type { Stub } from './stub.ts'
import { su, sudo } from './sudo.ts'
import { systemctl } from './systemctl.ts'
import { terraform } from './terraform.ts'

/** All stubs. Their names are installed as `bin/relay`, which passes each call to the harness. */
const STUBS: readonly Stub[] = [
  aptGet,
  aws,
  docker,
  drillSecret,
  journalctl,
  processes,
  psql,
  route53,
  rsync,
  scp,
  snapshot,
  ssh,
  su,
  sudo,
  systemctl,
  terraform,
]

/** The stub that is called by this name. */
export const stubOf = (name: string): Stub | undefined =>
  STUBS.find(({ names }) => names.includes(name))

/** Programs of `bin/` by the names under which procedures call them. */
const PROGRAMS: Readonly<Record<string, readonly string[]>> = {
  relay: [
    ...STUBS.flatMap((stub) => (stub.run && stub !== aws ? stub.names : [])),
    'relayed/aws', // `bin/aws` calls it for what the real CLI cannot do
    ...['relay', 'curl-snapshot'],
    ...['runbook', 'hint', 'typed'],
  ],
  aws: ['aws'],
  'aws-output': ['aws-output'],
  curl: ['curl'],
  session: ['session'],
}

/** Where Debian's packages install the programs that have a stub. A procedure may use these paths. */
const PACKAGED = [
  ...['apt', 'apt-get', 'aws', 'curl', 'docker', 'docker-compose', 'journalctl', 'podman', 'psql'],
  ...['ssh', 'systemctl', 'terraform'],
].map((name) => `/usr/bin/${name}`)

/** All stubs as files for a container. The CLI of Vault is only where the site has it. */
export function installedFiles({ program }: SitePaths): readonly File[] {
  const stubs = Object.keys(PROGRAMS).flatMap(filesOf)
  const packaged = [...PACKAGED, '/usr/sbin/service'].flatMap((path) =>
    stubs
      .filter((stub) => stub.path === `${BIN}/${basename(path)}`)
      .map((stub) => ({ ...stub, path })),
  )
  const clis = (program === undefined ? ['/usr/bin/vault', '/usr/bin/bao'] : [program]).map(
    (path) => ({ path, content: contentOf('vault'), mode: 0o755 }),
  )
  // No name server knows the host's own name, and a terminal of sudo's own would outlive its shell.
  const sudoers = `Defaults !fqdn, !use_pty, secure_path="${PATH}"\n`
  return [
    ...stubs,
    ...packaged,
    ...clis,
    { path: '/etc/sudoers.d/stubs', content: sudoers, mode: 0o440 },
  ]
}

const contentOf = (program: string): Buffer =>
  readFileSync(join(import.meta.dirname, '../bin', program))

/** A program of `bin/` as files for a container, one for each of its names in `PROGRAMS`. */
const filesOf = (program: string): readonly File[] => {
  const content = contentOf(program)
  const names = PROGRAMS[program] ?? []
  return names.map((name) => ({ path: `${BIN}/${name}`, content, mode: 0o755 }))
}
