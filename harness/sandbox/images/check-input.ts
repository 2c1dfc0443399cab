import { dirname } from 'node:path'
import { buildServerConfig, buildSiteOverrides } from '../../cluster/vault/config.ts'
import { createAuthority, issueCertificate } from '../../lib/certificates.ts'
import { getErrorMessage } from '../../lib/error-message.ts'
import type { File } from '../../lib/files.ts'
import { readHcl, unquoteHcl } from '../../lib/hcl.ts'
import { NotYet, until } from '../../lib/until.ts'
import { flattenSettings, listListeners } from '../../project/user-config.ts'
import type { ClusterOptions } from '../../spec/cluster-options.ts'
import type { Product } from '../../spec/product.ts'
import { DEFAULT_NAMES } from '../../spec/site-names.ts'
import type { Container } from '../engine/containers.ts'
import type { Engine } from '../engine/engine.ts'
import { createTemporary } from '../engine/temporary.ts'
import { type Image, type ImageRef, restrictPrivileges } from './images.ts'

/** Why a server rejects the configuration, or the named policy. */
export type Refusal = { readonly policy?: string; readonly says: string }

type ServerInput = Pick<ClusterOptions, 'config' | 'policies'> & {
  /** Whether the configuration has the addresses and node ID. A Helm chart sets them separately. */
  readonly isComplete?: boolean
}

/** Settings that a service often has in its environment instead of its configuration file. */
const ENVIRONMENT = {
  VAULT_API_ADDR: 'https://127.0.0.1:8200',
  VAULT_CLUSTER_ADDR: 'https://127.0.0.1:8201',
  VAULT_RAFT_NODE_ID: 'a',
}

/**
 * Starts one server without a network, with the user's settings, and has it parse the policies.
 * That takes about 2 s; a cluster would show the same error only after a minute.
 */
export async function checkServerInput(
  engine: Engine,
  product: Product,
  image: Image,
  { config, policies = {}, isComplete = true }: ServerInput,
  signal?: AbortSignal,
): Promise<Refusal | undefined> {
  const { port = 8200, clusterPort = 8201, hasTls: tls = true } = listListeners(config)[0] ?? {}
  const site = buildSiteOverrides('localhost', { ...DEFAULT_NAMES, port, clusterPort, tls })
  const node = { ...site, product, version: image.version, ip: '127.0.0.1', audit: {} }
  const content = buildServerConfig({ ...node, caPem: (await createAuthority()).ca }, { config })
  const files = Object.entries(policies).map(([name, policy]) => {
    return { path: `/policies/${name}.hcl`, content: policy }
  })
  const env = isComplete ? {} : ENVIRONMENT
  await using server = await createServer(engine, image, content, env, files)
  await server.start()
  const address = `${tls ? 'https' : 'http'}://127.0.0.1:${port}`
  const says = config && (await findInitError(server, image, address, signal))
  if (says !== undefined) return { says }
  for (const name of Object.keys(policies)) {
    const command = [...image.entrypoint, 'policy', 'fmt', `/policies/${name}.hcl`]
    const { exitCode, output } = await server.exec(command, { withinMs: 30_000 })
    if (exitCode !== 0) return { policy: name, says: output.trim() }
  }
  return undefined
}

/** Starts one server with an unchanged configuration. Returns why the server rejects it. */
export async function findStartupError(
  engine: Engine,
  image: ImageRef,
  config: string,
): Promise<string | undefined> {
  await using server = await createServer(engine, image, config, ENVIRONMENT)
  await server.start()
  const probe = async () => {
    const isRunning = (await server.state())?.running
    const log = await server.logs()
    if (log.includes('server started!')) return undefined
    if (isRunning) throw new NotYet('the server is still starting')
    return parseExitMessage(log)
  }
  return await until('a server starts or exits', probe, { withinMs: 30_000, everyMs: 200 })
}

/** Creates a server without a network, with the files that its configuration refers to. */
async function createServer(
  engine: Engine,
  image: ImageRef,
  config: string,
  env: Readonly<Record<string, string>>,
  files: readonly File[] = [],
): Promise<Container> {
  const path = `/etc/vault.d/user.${/^\s*\{/.test(config) ? 'json' : 'hcl'}`
  return createTemporary(engine.docker, 'check-config', {
    image,
    ...restrictPrivileges(image),
    command: ['server', `-config=${path}`],
    env,
    files: [{ path, content: config }, ...(await generateReferencedFiles(config)), ...files],
  })
}

/** Generates the folders and certificates that a configuration refers to. */
async function generateReferencedFiles(config: string): Promise<readonly File[]> {
  const authority = await createAuthority()
  const { cert, key } = await issueCertificate(authority, { names: ['localhost'], ips: [] })
  return flattenSettings(readHcl(config)).flatMap(({ name, value }) => {
    const path = unquoteHcl(String(value))
    if (!path.startsWith('/')) return []
    if (name.endsWith('key_file')) return [{ path, content: key.reveal() }]
    if (/(cert|ca)_file$/.test(name)) return [{ path, content: cert }]
    const folder = /^path$|directory$/.test(name) ? path : dirname(path)
    return [{ path: `${folder}/.new`, content: '' }]
  })
}

/** Runs `promtool check rules`, and returns its error if the rules are invalid. */
export async function checkRules(
  engine: Engine,
  image: ImageRef,
  rules: string,
): Promise<string | undefined> {
  await using tool = await createTemporary(engine.docker, 'check-rules', {
    image,
    entrypoint: ['promtool'],
    command: ['check', 'rules', '/rules.yml'],
    files: [{ path: '/rules.yml', content: rules }],
  })
  await tool.start()
  if ((await tool.wait()) === 0) return undefined
  const [, problem = ''] = (await tool.logs()).split(/FAILED:\s*/)
  return problem.trim().replaceAll(/\/rules\.yml: (\d+:\d+: )?/g, '')
}

/** Initializes the server and returns its error, if any. Some bad Raft settings fail only then. */
const findInitError = (
  server: Container,
  { entrypoint }: ImageRef,
  address: string,
  signal: AbortSignal | undefined,
): Promise<string | undefined> =>
  until(
    'a server starts with your configuration',
    async () => {
      const shares = ['-key-shares=1', '-key-threshold=1']
      const connection = ['-tls-skip-verify', `-address=${address}`]
      const command = [...entrypoint, 'operator', 'init', ...shares, ...connection]
      const init = await server.exec(command, { withinMs: 30_000 }).catch(getErrorMessage)
      if (!(await server.state())?.running) return parseExitMessage(await server.logs())
      if (typeof init === 'string') throw new NotYet(init)
      if (init.exitCode === 0) return undefined
      // When the server exits, the command is killed and prints nothing.
      const says = init.output.split('\n* ').at(-1)?.trim()
      if (!says || /connection refused/.test(says)) throw new NotYet('the server is not listening')
      return says
    },
    { withinMs: 60_000, everyMs: 200, signal },
  )

/**
 * Extracts from a server's log why it exited. Skips JSON lines and lines with a timestamp.
 * @throws {NotYet} when Docker does not have the log yet
 */
function parseExitMessage(log: string): string {
  const lines = log.split('\n').filter((line) => !/^(\s*$|\{|\d{4}-)/.test(line))
  const errors = lines.filter((line) => /error/i.test(line))
  const says = errors.length > 0 ? errors : lines.slice(-1)
  if (says.length === 0) throw new NotYet('the server exited without a message')
  return says
    .join('; ')
    .replace(/^error(:| loading configuration from \S+) /i, '')
    .replace(/: Mlock prevents$/, '') // the first line of an explanation
}
