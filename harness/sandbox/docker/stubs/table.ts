import { aptGet } from './apt-get.ts'
import type { Stub } from './context.ts'
import { docker } from './docker.ts'
import { aws } from './ec2.ts'
import { journalctl } from './journalctl.ts'
import { processes } from './processes.ts'
import { psql } from './psql.ts'
import { rsync, scp, ssh } from './ssh.ts'
import { systemctl } from './systemctl.ts'
import { terraform } from './terraform.ts'

/** The programs that manage real hosts, imitated for containers. */
export const STUBS: readonly Stub[] = [
  aptGet,
  aws,
  docker,
  journalctl,
  processes,
  psql,
  rsync,
  scp,
  ssh,
  systemctl,
  terraform,
]
