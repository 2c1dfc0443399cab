import { randomBytes } from 'node:crypto'
import { writeFile } from 'node:fs/promises'
import { health, initialize, VaultApi } from '../../harness/cluster/vault/api.ts'
import { HttpClient } from '../../harness/lib/http.ts'
import type { Secret } from '../../harness/lib/secret.ts'
import { minutes } from '../../harness/lib/time.ts'
import { NotYet, until } from '../../harness/lib/until.ts'
import { type Container, createContainer } from '../../harness/sandbox/engine/containers.ts'
import { connectEngine } from '../../harness/sandbox/engine/engine.ts'
import { inspectOwnContainer, joinNetwork } from '../../harness/sandbox/engine/own-container.ts'
import { buildRunLabels } from '../../harness/sandbox/engine/sweep.ts'
import { resolveImages } from '../../harness/sandbox/images/images.ts'
import { DEFAULT_KEY_SHARES } from '../../harness/spec/cluster-options.ts'
import type { Product } from '../../harness/spec/product.ts'

type Options = {
  /** Vault unless given. */
  readonly product?: Product
  /** The current release unless given. */
  readonly version?: string
  /** The `seal` block as JSON: `{ transit: { address, token, key_name } }`. Missing: Shamir. */
  readonly seal?: Readonly<Record<string, object>>
  /** 3 of 5 unless given. */
  readonly keyShares?: { readonly shares: number; readonly threshold: number }
  readonly env?: Readonly<Record<string, string>>
}

/** `await using` removes it. */
export type OneServer = AsyncDisposable & {
  /** Has the root token. */
  readonly api: VaultApi
  readonly rootToken: Secret
  /** Unseal keys under Shamir, else recovery keys. */
  readonly shares: readonly Secret[]
  /** Its URL for other containers on Docker's default network. */
  readonly address: string
  readonly container: Container
  /** Enables KV version 2 at this path, and waits until it accepts requests. */
  readonly enableKv2: (path: string) => Promise<void>
  /** Saves a Raft snapshot to this file. */
  readonly save: (path: string) => Promise<void>
}

const WAIT = { withinMs: minutes(2) }

/** Starts one real Raft server without TLS, and waits until it is the leader. It has no mounts. */
export async function startOneServer(options: Options = {}): Promise<OneServer> {
  const { product = 'vault', version, seal, keyShares = DEFAULT_KEY_SHARES, env = {} } = options
  const engine = await connectEngine()
  const images = await resolveImages(engine, [product], { version })
  const run = `one-server-${randomBytes(3).toString('hex')}`
  await using stack = new AsyncDisposableStack()
  const container = stack.use(
    await createContainer(engine.docker, {
      name: `drill-${run}`,
      image: images[product],
      command: ['server', '-config=/server.json'],
      env,
      labels: buildRunLabels(run),
      network: { name: 'bridge' },
      publish: (await inspectOwnContainer(engine.docker)) ? [] : [8200],
      files: [{ path: '/server.json', content: configuration(seal) }],
      folders: [{ path: '/raft' }],
    }),
  )
  await container.start()
  const { Networks } = (await container.raw.inspect()).NetworkSettings
  const [network = ''] = Object.keys(Networks)
  await joinNetwork(engine.docker, network)

  const anonymous = new VaultApi(run, new HttpClient(await container.endpoint(8200)))
  await until('the server starts', () => anonymous.call('GET', 'sys/seal-status'), WAIT)
  const kind = seal ? 'awskms' : 'shamir' // all auto-unseals are initialized alike
  const { rootToken, keys: shares } = await initialize(anonymous, kind, undefined, keyShares)
  const api = anonymous.withToken(rootToken)
  for (const share of seal ? [] : shares.slice(0, keyShares.threshold)) {
    await api.call('PUT', 'sys/unseal', { body: { key: share.reveal() }, ...WAIT })
  }
  const isLeader = async () => {
    const seen = await health(api)
    if (seen !== 'leader') throw new NotYet(`it is ${seen}`)
  }
  await until('the server is the leader', isLeader, WAIT)

  const started = stack.move()
  return {
    api,
    rootToken,
    shares,
    address: `http://${Networks[network]?.IPAddress}:8200`,
    container,
    enableKv2: async (path) => {
      const body = { type: 'kv', options: { version: '2' } }
      await api.call('POST', `sys/mounts/${path}`, { body, ...WAIT })
      await until(`${path} accepts requests`, () => api.call('GET', `${path}/config`), WAIT)
    },
    save: async (path) => {
      const { status, body } = await api.http.send({
        method: 'GET',
        path: '/v1/sys/storage/raft/snapshot',
        headers: { 'X-Vault-Token': rootToken.reveal() },
        ...WAIT,
      })
      if (status !== 200) throw new Error(`saving a snapshot returned ${status}: ${body}`)
      await writeFile(path, body)
    },
    [Symbol.asyncDispose]: () => started.disposeAsync(),
  }
}

const configuration = (seal: Options['seal']): string =>
  JSON.stringify({
    disable_mlock: true,
    api_addr: 'http://127.0.0.1:8200',
    cluster_addr: 'http://127.0.0.1:8201',
    storage: { raft: { path: '/raft', node_id: 'one', performance_multiplier: '1' } },
    listener: { tcp: { address: '0.0.0.0:8200', tls_disable: true } },
    raw_storage_endpoint: true, // lets a test damage an entry
    seal,
  })
