import type { Toxiproxy } from 'toxiproxy-node-client'
import { type Endpoint, fetchDirect } from '../../lib/http.ts'
import { loadOnUse } from '../../lib/load-on-use.ts'
import { until } from '../../lib/until.ts'

const client = loadOnUse<typeof import('toxiproxy-node-client')>('toxiproxy-node-client')

/** A proxy in a host's Toxiproxy, through which the host reaches one destination. */
export type Link = {
  /** For example `api-vault-2`, `raft-vault-2` or `aws`. */
  readonly name: string
  readonly listen: string
  readonly upstream: string
}

export type Toxic = {
  readonly name: string
  readonly type: 'latency' | 'bandwidth' | 'timeout' | 'reset_peer'
  /** `upstream` is what the link's owner sends, `downstream` what it gets back. */
  readonly stream: 'upstream' | 'downstream'
  /** Toxiproxy's attributes, in its units: milliseconds, KB/s. */
  readonly attributes: Readonly<Record<string, number>>
}

/** Names a toxic after its fault's ID, because several faults may add toxics to one link. */
export const nameToxic = (id: number): string => `drill-${id}`

type LinkState = Link & { readonly enabled: boolean; readonly toxics: readonly Toxic[] }
type LinkStates = Readonly<Record<string, LinkState>>

/** The links of one host. They live as long as its network namespace. */
export class Links {
  readonly #client: Toxiproxy

  constructor({ host, port }: Endpoint) {
    const { Toxiproxy } = client()
    this.#client = new Toxiproxy(`http://${host}:${port}`)
    // The library calls `fetch`, which may use a corporate proxy that cannot reach a container.
    Object.assign(this.#client.getApi(), { doFetch })
  }

  async create(links: readonly Link[], signal?: AbortSignal): Promise<void> {
    await until('Toxiproxy responds', () => this.#client.getVersion(), { withinMs: 15_000, signal })
    for (const link of links) await this.#client.createProxy({ ...link, enabled: true })
  }

  /** Changes a link. A disabled link refuses connections. */
  async update(name: string, change: { enabled: boolean } | { upstream: string }): Promise<void> {
    const proxy = await this.#client.get(name)
    const { enabled, listen, upstream } = proxy
    await proxy.update({ enabled, listen, upstream, ...change })
  }

  async addToxic(link: string, toxic: Toxic): Promise<void> {
    // The client library cannot set a toxic's name together with its attributes.
    const path = `${this.#client.host}/proxies/${link}/toxics`
    await this.#client.getApi().post(path, { ...toxic, toxicity: 1 })
  }

  /** Does nothing if the link has no such toxic. */
  async removeToxic(link: string, name: string): Promise<void> {
    const { toxics } = (await this.all())[link] ?? { toxics: [] }
    if (!toxics.some((toxic) => toxic.name === name)) return
    await this.#client.getApi().delete(`${this.#client.host}/proxies/${link}/toxics/${name}`)
  }

  /** Links by name. The client library's `getAll` drops the toxics. */
  async all(): Promise<LinkStates> {
    return (await this.#client.getApi().get<LinkStates>(`${this.#client.host}/proxies`)).data
  }

  /** Describes each link that was changed since it was created. */
  async changes(): Promise<readonly string[]> {
    return Object.values(await this.all()).flatMap(({ name, enabled, toxics }) => [
      ...(enabled ? [] : [`link ${name} is disabled`]),
      ...toxics.map((toxic) => `link ${name} has the toxic ${toxic.name} (${toxic.type})`),
    ])
  }
}

async function doFetch(...request: Parameters<typeof fetchDirect>): Promise<Response> {
  const response = await fetchDirect(...request)
  if (response.ok) return response
  throw new Error(`Toxiproxy returned ${response.status}: ${await response.text()}`)
}
