import { Unsupported } from '../../../cluster/stubs/stub.ts'
import type { Stub } from './context.ts'

/**
 * Runs the real `pkill`, `pgrep`, `pidof` and `killall`, but rejects a search for the server. The
 * server runs in its own container, so a shell on the node would never find its process.
 */
export const processes: Stub<readonly string[]> = {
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
