import { RELOAD_BALANCER } from '../../cluster/balancer.ts'
import { done, failed, type Stub } from './stub.ts'

const NO_NODE = failed(
  'this host is not a node; run the command on one: ssh vault-1 systemctl status vault',
  4,
)

export const systemctl: Stub<readonly string[]> = {
  names: ['systemctl'],
  parse: (args) => args,
  async run(args, { docker, node, balancer }) {
    const server = node === undefined ? balancer : docker.server(node)
    if (server === undefined) return NO_NODE
    const [written = '', ...units] = args.filter((arg) => !arg.startsWith('-'))
    const verb = args.includes('--now')
      ? written.replace('enable', 'start').replace('disable', 'stop')
      : written.replace(/^.*-(?=restart$)/, '') // `reload-or-restart`, `try-restart`
    const unknown = units.find((unit) => !/^(vault|openbao|haproxy)(\.service)?$/.test(unit))
    // Here, the service is always enabled.
    const isDone = /^(daemon-reload|reset-failed|enable|unmask)$/.test(verb)
    if (unknown !== undefined || (units.length === 0 && !isDone)) {
      return failed(`Unit ${unknown ?? ''} not found.`, 5)
    }
    if (isDone) return done('')
    switch (verb) {
      case 'start':
      case 'stop':
      case 'restart':
        await server[verb]()
        return done('')
      case 'reload':
        if (balancer === undefined) await server.kill('SIGHUP')
        else await balancer.exec(['bash', '-c', RELOAD_BALANCER], { withinMs: 60_000 })
        return done('')
      case 'is-active':
      case 'status': {
        const isActive = (await server.state())?.running
        const state = isActive ? 'active' : 'inactive'
        const more = isActive ? 'active (running)' : 'inactive (dead)'
        const output = verb === 'status' ? `vault.service\n     Active: ${more}\n` : `${state}\n`
        return { exitCode: isActive ? 0 : 3, output }
      }
      default:
        return failed(`Unknown command verb ${written}.`, 1)
    }
  },
}

export const journalctl: Stub<readonly string[]> = {
  names: ['journalctl'],
  parse: (args) => args,
  async run(args, { cluster, node }) {
    if (node === undefined) return NO_NODE
    return done(
      await cluster.server(node).logs(Number(/-n ?(\d+)/.exec(args.join(' '))?.[1] ?? 200)),
    )
  },
}
