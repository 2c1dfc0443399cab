import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { RELOAD_BALANCER } from '../cluster/balancer.ts'
import type { Cluster, ClusterData } from '../cluster/cluster.ts'
import { serveZone, servingRegion } from '../cluster/dns.ts'
import { asDocker, type DockerCluster } from '../cluster/docker-cluster.ts'
import { regionOf } from '../cluster/layout.ts'
import { type Container, type File, HOME, isOfDocker } from '../docker/containers.ts'
import { maskSecrets, type Secret } from '../lib/secret.ts'
import { isBug, messageOf } from '../lib/until.ts'
import type { EventLog } from '../record/record.ts'
import { keysIn, rootTokenIn } from '../vault/init-output.ts'
import type { Ran } from './expected.ts'
import { BIN, type OpenProcess, openProcess, PATH, STEP_LIMIT_MS } from './terminal.ts'

/** A call of a stub. `input` and the output of the response are Latin-1: a character for each byte. */
type Request = {
  readonly tool: string
  readonly args: readonly string[]
  readonly input: string
}

/** A program of the operator's shell. It gets its arguments, and returns what it prints. */
export type Tool = (args: readonly string[]) => Promise<string>

/** Longer than the limit of a step, so that the step times out first. */
const SSH_LIMIT_MS = 2 * STEP_LIMIT_MS

/** Programs of `bin/` by the names under which procedures call them. */
const PROGRAMS: Readonly<Record<string, readonly string[]>> = {
  relay: [
    ...['relay', 'with-keys', 'snapshot', 'curl-snapshot', 'ec2', 'route53'],
    ...['ssh', 'scp', 'rsync', 'terraform', 'systemctl', 'journalctl', 'apt-get'],
    ...['runbook', 'hint', 'typed', 'psql'],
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

/**
 * The harness's side of the stubs: `ssh`, `systemctl` and `journalctl` reach the hosts of the cluster,
 * `terraform` provisions hosts, and `aws ec2` reports their states. A stub does only what is written here.
 */
export class Stubs {
  readonly #cluster: Cluster
  readonly #events: EventLog
  readonly #tools: Readonly<Record<string, Tool>>
  /** Relays by the container in which they run. */
  readonly #relays = new Map<string, OpenProcess>()
  /** Nodes that `terraform plan -out=FILE` would replace, by FILE. */
  readonly #plans = new Map<string, readonly string[]>()
  /** Arguments of `terraform taint`. */
  readonly #tainted: string[] = []
  /** Token and key shares that the operator has: at first those of the cluster, then those of a new `init`. */
  #known: Pick<ClusterData, 'rootToken' | 'keys'>

  constructor(cluster: Cluster, events: EventLog, tools: Readonly<Record<string, Tool>> = {}) {
    this.#cluster = cluster
    this.#events = events
    this.#tools = tools
    this.#known = cluster.data
  }

  /** Installs the stubs in a container and serves their calls. `node`: it is that node's host. */
  async install(container: Container, node?: string): Promise<void> {
    const { pid = 0 } = (await container.state()) ?? {}
    const key = `${container.name} ${pid}`
    if (this.#relays.has(key)) return
    await container.put(Object.keys(PROGRAMS).flatMap(filesOf))
    const relay = await openProcess(container, [`${BIN}/relay`])
    const lines = createInterface({ input: relay.output })
    await new Promise<void>((resolve, reject) => {
      lines.on('line', (line) => {
        if (line === 'ready') return resolve()
        const [, number, json] = /^(\d+) (\{.*)$/.exec(line) ?? []
        if (json === undefined) return reject(new Error(`${container.name}: ${line}`))
        const request = JSON.parse(json) as Request
        this.#handle(request, node)
          .catch((error) => this.#fail(request, error))
          .then((response) => relay.stream.write(`${number} ${JSON.stringify(response)}\n`))
          .catch(reject)
      })
      lines.on('close', () => reject(new Error(`the stubs in ${container.name} have ended`)))
    })
    this.#relays.set(key, relay)
  }

  /** The procedure sees a failed command. An error of the harness is also recorded as one. */
  #fail({ tool }: Request, error: unknown): Ran {
    const why = maskSecrets(messageOf(error), this.#cluster.secrets)
    if (isOfDocker(error) || isBug(error)) {
      const message = `vault-drill could not run the command ${tool} of a procedure: ${why}`
      this.#events.add({ type: 'error', blame: 'harness', kind: 'other', message })
    }
    return failed(why, 1)
  }

  /** Only a cluster in Docker has hosts to log in to. */
  get #docker(): DockerCluster {
    return asDocker(this.#cluster)
  }

  /** The operator's token. */
  get token(): Secret {
    return this.#known.rootToken
  }

  close(): void {
    for (const { stream } of this.#relays.values()) stream.end()
  }

  async #handle({ tool, args, input }: Request, node: string | undefined): Promise<Ran> {
    const [first = '', second = ''] = args
    switch (tool) {
      case 'ssh':
        return this.#ssh(first, second, Buffer.from(input, 'latin1'))
      case 'systemctl':
        return node === undefined ? NO_NODE : this.#systemctl(node, args)
      case 'journalctl':
        return node === undefined ? NO_NODE : done(await this.#log(node, args))
      case 'apt-get':
        return this.#installVersion(node ?? 'operator', args)
      case 'terraform':
        return this.#terraform(args)
      case 'ec2':
        return this.#instances()
      case 'psql':
        return this.#sql(args, Buffer.from(input, 'latin1'))
      case 'snapshot':
        return this.#recordSnapshot(args)
      case 'route53':
        return this.#serveZone()
      case 'new-keys': {
        const [rootToken = this.#known.rootToken] = rootTokenIn(input)
        this.#known = { rootToken, keys: keysIn(input) }
        this.#cluster.secrets.push(rootToken, ...this.#known.keys)
        return done('')
      }
      case 'token':
        return done(this.#known.rootToken.reveal())
      case 'key':
        return done(this.#known.keys[Number(first)]?.reveal() ?? '')
      default:
        return this.#tools[tool]?.(args).then(done) ?? failed(`${tool}: command not found`, 127)
    }
  }

  #log = (node: string, args: readonly string[]): Promise<string> =>
    this.#cluster.server(node).logs(Number(/-n ?(\d+)/.exec(args.join(' '))?.[1] ?? 200))

  #recordSnapshot([what, sha256 = '', lengthMs, where]: readonly string[]): Ran {
    const to = this.#events.clock.now()
    const type = what === 'save' ? 'snapshot' : 'restore'
    // A server on this host only shows what is in a backup.
    if (where === 'cluster') this.#events.add({ type, from: to - Number(lengthMs), to, sha256 })
    // A restored server has the old keys and tokens again.
    if (type === 'restore') this.#known = this.#cluster.data
    return done('')
  }

  /** The client of PostgreSQL runs beside the server, and connects as the procedure says. */
  async #sql(args: readonly string[], input: Buffer): Promise<Ran> {
    const { container, data } = this.#docker
    if (!data.options.database) return failed('psql: command not found', 127)
    const options = { withinMs: SSH_LIMIT_MS, input, encoding: 'latin1' } as const
    return container('database').exec(['psql', ...args], options)
  }

  /** Makes the DNS server serve the records that a procedure has changed. */
  async #serveZone(): Promise<Ran> {
    await serveZone(this.#docker)
    const { region, nodes } = await servingRegion(this.#docker)
    this.#events.add({ type: 'dns', region: region.name, nodes })
    return done('')
  }

  async #ssh(host: string, command: string, input: Buffer): Promise<Ran> {
    const options = { withinMs: SSH_LIMIT_MS, env: { PATH }, input, encoding: 'latin1' } as const
    const { secondRegion } = this.#docker
    const cluster = host === secondRegion.balancerName ? secondRegion : this.#docker
    if (['lb', cluster.balancerName].includes(host)) {
      if (await this.#isPartitioned(cluster, 'balancer')) return failed(timedOut(host), 255)
      return this.#sshToBalancer(cluster.balancer, command, options)
    }
    const shell = await this.logIn(host).catch((error: unknown) => {
      if (error instanceof HostUnreachable) return error
      throw error
    })
    if (shell instanceof HostUnreachable) return failed(shell.message, 255)
    if (/\b(vault|bao)\b/.test(command)) await shell.put([tokenFile(this.token)])
    return shell.exec(['bash', '-c', command], options)
  }

  /** The container for a shell on a node, with the stubs. @throws {HostUnreachable} with the message of ssh */
  async logIn(host: string): Promise<Container> {
    if (!this.#docker.allNodes.includes(host)) {
      throw new HostUnreachable(
        `ssh: Could not resolve hostname ${host}: Name or service not known`,
      )
    }
    if (await this.#isPartitioned(this.#docker, host)) throw new HostUnreachable(timedOut(host))
    if (!(await this.#docker.isThere(host))) {
      throw new HostUnreachable(`ssh: connect to host ${host} port 22: No route to host`)
    }
    const shell = await this.#docker.shellOn(host)
    // As from the operator's host, nothing outside of the cluster can be reached.
    await shell.script(
      'ip route del default 2> /dev/null || true; id vault > /dev/null 2>&1 || useradd -r vault',
    )
    await this.install(shell, host)
    return shell
  }

  /** Only a region can be partitioned. Elsewhere, a slow response may only mean that this host is busy. */
  #isPartitioned = async (cluster: DockerCluster, name: string): Promise<boolean> =>
    cluster.data.dns !== undefined && !(await cluster.isReachable(name))

  /** The load balancer has no second container: while HAProxy is down, only `systemctl` works there. */
  async #sshToBalancer(
    balancer: Container,
    command: string,
    options: Parameters<Container['exec']>[1],
  ): Promise<Ran> {
    const [, verb] = /^(?:sudo )?systemctl (start|stop|restart) haproxy$/.exec(command) ?? []
    if (verb !== undefined) {
      await balancer[verb as 'start' | 'stop' | 'restart']()
      return done('')
    }
    if (!(await balancer.state())?.running) {
      return failed(
        'HAProxy is down; until it runs, the sandbox supports only "systemctl start haproxy"',
        1,
      )
    }
    await balancer.put([...filesOf('sudo'), BALANCER_SYSTEMCTL])
    return balancer.exec(['bash', '-c', command], options)
  }

  async #systemctl(node: string, args: readonly string[]): Promise<Ran> {
    const server = this.#docker.server(node)
    const [written = '', ...units] = args.filter((arg) => !arg.startsWith('-'))
    const verb = args.includes('--now')
      ? written.replace('enable', 'start').replace('disable', 'stop')
      : written.replace(/^.*-(?=restart$)/, '') // `reload-or-restart`, `try-restart`
    const unknown = units.find((unit) => !/^(vault|openbao)(\.service)?$/.test(unit))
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
        await server.kill('SIGHUP')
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
  }

  /** Knows `apt-get install vault=2.0.1`, with the package of this product. */
  async #installVersion(host: string, args: readonly string[]): Promise<Ran> {
    const [verb, ...packages] = args.filter((arg) => !arg.startsWith('-'))
    if (verb === 'update') return done('')
    const [name = '', version = ''] = packages[0]?.split('=') ?? []
    if (verb !== 'install' || packages.length !== 1 || name !== this.#docker.product || !version) {
      const known = `apt-get install ${this.#docker.product}=VERSION`
      return failed(`E: the sandbox supports only: ${known}`, 100)
    }
    await this.#docker.install(host, version.replace(/-\d+$/, ''))
    return done(`Setting up ${name} (${version}) ...\n`)
  }

  /**
   * Provisions hosts that are gone, and replaces those of `-replace='aws_instance.vault["vault-1"]'`
   * or `taint`. It can be planned first. It does not ask for approval.
   */
  async #terraform(args: readonly string[]): Promise<Ran> {
    const [verb = '', plan] = args.filter((arg) => !arg.startsWith('-'))
    if (verb === 'taint') this.#tainted.push(...args)
    if (/^(taint|init|validate|fmt|get|refresh|output|show|state|workspace)$/.test(verb)) {
      return done('')
    }
    if (!/^(plan|apply)$/.test(verb))
      return failed(`Error: the sandbox has no "terraform ${verb}"`, 1)
    const nodes = plan === undefined ? await this.#nodesToProvision(args) : this.#plans.get(plan)
    if (nodes === undefined) return failed(`Error: Failed to load "${plan}" as a plan file`, 1)
    for (const node of nodes) {
      if (!(await this.#isPartitioned(this.#docker, node))) continue
      return failed(`Error: the API of EC2 in ${regionOf(node).name} does not respond`, 1)
    }
    const there = await Promise.all(nodes.map((node) => this.#docker.isThere(node)))
    const counts = [nodes.length, 0, there.filter(Boolean).length] as const
    if (verb === 'plan') {
      const out = args.find((arg) => arg.startsWith('-out='))?.slice('-out='.length)
      if (out !== undefined) this.#plans.set(out, nodes)
      const changes = nodes.map((node, i) => {
        return `  # aws_instance.vault["${node}"] will be ${there[i] ? 'replaced' : 'created'}\n`
      })
      // It prints colours into a pipe, too.
      const title = args.includes('-no-color') ? 'Plan:' : '\x1b[1mPlan:\x1b[0m'
      return done(
        `${changes.join('')}${title} ${counts[0]} to add, 0 to change, ${counts[2]} to destroy.\n`,
      )
    }
    await Promise.all(nodes.map((node) => this.#docker.provideNode(node)))
    this.#events.add({ type: 'provisioned', nodes })
    this.#tainted.length = 0
    return done(
      `Apply complete! Resources: ${counts[0]} added, 0 changed, ${counts[2]} destroyed.\n`,
    )
  }

  async #nodesToProvision(args: readonly string[]): Promise<readonly string[]> {
    const names = (words: readonly string[]) =>
      this.#docker.allNodes.filter((node) => words.some((word) => word.includes(`"${node}"`)))
    const replaced = names([...args.filter((arg) => arg.startsWith('-replace=')), ...this.#tainted])
    if (replaced.length > 0) return replaced
    const { nodes } = this.#docker
    const there = await Promise.all(nodes.map((node) => this.#docker.isThere(node)))
    return nodes.filter((_, i) => !there[i])
  }

  /** `aws ec2 describe-instances`: one line for each host, whatever the query. */
  async #instances(): Promise<Ran> {
    const states = this.#docker.allNodes.map(async (node) => {
      return `${node}\t${(await this.#docker.isThere(node)) ? 'running' : 'terminated'}\ti-${node}\n`
    })
    return done((await Promise.all(states)).join(''))
  }
}

export const tokenFile = (token: Secret): File => ({
  path: `${HOME}/.vault-token`,
  content: token.reveal(),
  mode: 0o600,
})

/** A host cannot be reached. */
export class HostUnreachable extends Error {
  override readonly name = 'HostUnreachable'
}

const timedOut = (host: string): string =>
  `ssh: connect to host ${host} port 22: Connection timed out`

/** A character for each byte, as programs get it. */
const bytes = (text: string): string => Buffer.from(text).toString('latin1')
const done = (output: string): Ran => ({ exitCode: 0, output: bytes(output) })
const failed = (message: string, exitCode: number): Ran => ({
  exitCode,
  output: bytes(`${message}\n`),
})

const NO_NODE = failed(
  'this host is not a node; run the command on one: ssh vault-1 systemctl status vault',
  4,
)

/** A program of `bin/` as files for a container, one for each of its names in `PROGRAMS`. */
export const filesOf = (program: string): readonly File[] => {
  const content = readFileSync(join(import.meta.dirname, 'bin', program))
  const names = PROGRAMS[program] ?? []
  return names.map((name) => ({ path: `${BIN}/${name}`, content, mode: 0o755 }))
}

const BALANCER_SYSTEMCTL: File = {
  path: `${BIN}/systemctl`,
  content: `#!/bin/bash
case $1 in
  reload) ${RELOAD_BALANCER} ;;
  is-active) echo active ;;
  *) exit 1 ;;
esac
`,
  mode: 0o755,
}
