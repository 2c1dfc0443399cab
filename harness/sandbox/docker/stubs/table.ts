import { STEP_LIMIT_MS } from '../../../cluster/shell.ts'
import { failed, Unsupported } from '../../../cluster/stubs/stub.ts'
import { aptGet } from './apt-get.ts'
import type { HostStub } from './context.ts'
import { docker } from './docker.ts'
import { aws } from './ec2.ts'
import { journalctl } from './journalctl.ts'
import { nft } from './nft.ts'
import { rsync, scp, ssh } from './ssh.ts'
import { systemctl } from './systemctl.ts'
import { terraform } from './terraform.ts'

/**
 * Runs the real `pkill`, `pgrep`, `pidof` and `killall`, but rejects a search for the server. The
 * server runs in its own container, so a shell on the node would never find its process.
 */
const processes: HostStub<readonly string[]> = {
  names: ['pkill', 'pgrep', 'pidof', 'killall'],
  parse(args, { host }, name) {
    const word = args.find((arg) => /(^|[/^])(vault|bao|openbao|haproxy)(?![\w.-])/.test(arg))
    if (word === undefined || host === 'operator') return ['env', `/usr/bin/${name}`, ...args]
    const instead = '"systemctl kill -s SIGNAL" or "systemctl is-active"'
    throw new Unsupported(`"${name}" cannot see the server's process here; use ${instead}`, {
      word,
    })
  },
  run: async (exec) => ({ exec }),
}

/** Runs the real `ps` and `ss`, but rejects a listing that would have to show the server's process. */
const listings: HostStub<readonly string[]> = {
  names: ['ps', 'ss'],
  parse(args, { host }, name) {
    // `ps -p` selects known processes, and `ss -p` adds the process to each socket.
    const hasP = args.some((arg) => /^(-[a-z]*p[a-z]*|--pid|--processes)$/.test(arg))
    if (host !== 'node' || hasP === (name === 'ps')) return ['env', `/usr/bin/${name}`, ...args]
    throw new Unsupported(`"${name}" cannot see the server's process here; use "systemctl status"`)
  },
  run: async (exec) => ({ exec }),
}

/** Runs the real `psql` in the database's container, with the procedure's arguments. */
const psql: HostStub<readonly string[]> = {
  names: ['psql'],
  parse: (args) => args,
  readsInput: () => true,
  async run(args, { cluster, input }) {
    const { database } = cluster.can
    if (database === undefined) return failed('psql: command not found', 127)
    const options = { withinMs: 2 * STEP_LIMIT_MS, input, encoding: 'latin1' } as const
    return database.shell.exec(['psql', ...args], options)
  },
}

/** The programs that manage real hosts, imitated for containers. */
export const STUBS: readonly HostStub[] = [
  aptGet,
  aws,
  docker,
  journalctl,
  listings,
  nft,
  processes,
  psql,
  rsync,
  scp,
  ssh,
  systemctl,
  terraform,
]
