import { readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import type Dockerode from 'dockerode'
import { createAuthority, issueCertificate } from '../../harness/lib/certificates.ts'
import type { File } from '../../harness/lib/files.ts'
import { hours } from '../../harness/lib/time.ts'
import { Container } from '../../harness/sandbox/engine/containers.ts'
import { connectEngine, type Engine } from '../../harness/sandbox/engine/engine.ts'
import { buildRunLabels, removeRun } from '../../harness/sandbox/engine/sweep.ts'
import { resolveImages } from '../../harness/sandbox/images/images.ts'
import type { Product } from '../../harness/spec/product.ts'
import { buildTestImage } from './test-images.ts'

const ROOT = join(import.meta.dirname, '../..')
const FIXTURE = join(ROOT, 'fixtures/test-hosts')
const fixture = (path: string) => readFileSync(join(FIXTURE, path))

export const NODES = ['kv-a', 'kv-b', 'kv-c'] as const

/** Ada's shell on the workstation. `drill` is the installed package. */
const PROFILE = `export VAULT_ADDR=https://secrets:8443 VAULT_CACERT=/etc/tls/ca.pem NO_COLOR=1
export PATH=$PATH:~/team NODE_COMPILE_CACHE=/tmp/compile-cache
drill() { /opt/node/node /opt/package/bin/vault-drill "$@"; }
cd ~/team`

/** The cluster of `fixtures/test-hosts`, in a network of its own without a way out. */
export class TestHosts {
  readonly #docker: Dockerode
  readonly #run: string

  private constructor(docker: Dockerode, run: string) {
    this.#docker = docker
    this.#run = run
  }

  static async start(product: Product): Promise<TestHosts> {
    const engine = await connectEngine()
    const hosts = new TestHosts(engine.docker, `hosts-${process.pid}-${Date.now().toString(36)}`)
    try {
      await hosts.#createHosts(await buildImage(engine, product))
      await hosts.ada('/opt/vault-drill/fixtures/test-hosts/install')
      return hosts
    } catch (error) {
      await hosts.stop()
      throw error
    }
  }

  stop = (): Promise<void> => removeRun(this.#docker, this.#run);

  [Symbol.asyncDispose] = this.stop

  /** A node, `secrets` (the load balancer), or `desk`. Its scripts run as root. */
  host = (name: string): Container => new Container(this.#docker, `drill-${this.#run}-${name}`)

  /** Runs a script as Ada, on the workstation. She has the root token. */
  desk(script: string): Promise<{ readonly exitCode: number; readonly output: string }> {
    const command = ['runuser', '-u', 'ada', '--', 'bash', '-c', `${PROFILE}\n${script}`]
    return this.host('desk').exec(command, { withinMs: hours(1), env: { HOME: '/home/ada' } })
  }

  /** The same. Returns its output. @throws if a command fails */
  async ada(script: string): Promise<string> {
    const { exitCode, output } = await this.desk(`set -e\n${script}`)
    if (exitCode !== 0) throw new Error(`${script} ended with ${exitCode}:\n${output}`)
    return output.trim()
  }

  async #createHosts(image: string): Promise<void> {
    const network = `drill-${this.#run}`
    await this.#docker.createNetwork({
      Name: network,
      Internal: true,
      Labels: buildRunLabels(this.#run),
    })
    const authority = await createAuthority()
    const { cert, key } = await issueCertificate(authority, {
      names: ['secrets', ...NODES],
      ips: [],
    })
    const ca = { path: '/etc/tls/ca.pem', content: authority.ca }
    const start = async (name: string, command: string[], files: File[], more = {}) => {
      await this.#docker.createContainer({
        ...{ name: this.host(name).name, Hostname: name, Image: image, Entrypoint: command },
        Labels: buildRunLabels(this.#run),
        HostConfig: { NetworkMode: network, ...more },
        NetworkingConfig: { EndpointsConfig: { [network]: { Aliases: [name] } } },
      })
      await this.host(name).put(files)
      await this.host(name).start()
    }
    const Binds = [
      `${ROOT}:/opt/vault-drill:ro`,
      `${dirname(process.env.PACKED as string)}:/opt/package:ro`,
      `${dirname(process.execPath)}:/opt/node:ro`,
    ]
    await start('desk', ['sleep', 'infinity'], [ca], {
      Binds,
      Init: true,
      CapAdd: ['IPC_LOCK'],
    })
    await this.host('desk').script(`cp -r /opt/vault-drill/fixtures/test-hosts/team /home/ada
      chown -R ada /home/ada; rm /etc/sudoers.d/ada`)
    const makeKey = `ssh-keygen -q -t ed25519 -N '' -f ~/.ssh/id_ed25519; cat ~/.ssh/id_ed25519.pub`
    const files = [
      ca,
      { path: '/etc/tls/cert.pem', content: cert },
      { path: '/etc/tls/key.pem', content: key.reveal() },
      { path: '/etc/vault.hcl', content: fixture('team/vault.hcl') },
      { path: '/etc/ssh/team.pub', content: await this.ada(makeKey) },
    ]
    await Promise.all(NODES.map((node) => start(node, ['/usr/local/sbin/boot'], files, SYSTEMD)))
    const config = { path: '/etc/balancer.cfg', content: fixture('haproxy.cfg') }
    await start('secrets', ['haproxy', '-f', config.path], [config])
  }
}

const SYSTEMD = {
  // With SYS_PTRACE, root sees the sockets and files of the server, as on a real host.
  CapAdd: ['SYS_ADMIN', 'SYS_PTRACE', 'IPC_LOCK'],
  CgroupnsMode: 'private',
  SecurityOpt: ['apparmor=unconfined', 'seccomp=unconfined'],
  Tmpfs: { '/run': 'exec', '/run/lock': '' },
}

async function buildImage(engine: Engine, product: Product): Promise<string> {
  const images = await resolveImages(engine, ['base', product])
  const { reference, entrypoint } = images[product]
  const args = { BASE: images.base.reference, SERVER: reference, PROGRAM: entrypoint[0] ?? '' }
  return buildTestImage(`test-hosts:${product}`, join(FIXTURE, 'host'), args)
}
