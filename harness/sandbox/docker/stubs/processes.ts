import { Unsupported } from '../../../cluster/stubs/stub.ts'
import type { Stub } from './context.ts'

/**
 * The real programs. A shell on a node does not see the server's process, which has a container of its
 * own, so a search for it would find nothing.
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
