import { Resolver } from 'node:dns/promises'
import type { Lookup } from '../../lib/http.ts'

export type Dns = {
  /** Address of the server. */
  readonly server: string
  readonly name: string
  /** Region by address of its load balancer. */
  readonly regions: Readonly<Record<string, string>>
}

/** Resolves again when the TTL expires. If DNS fails, the cached address is used for 1 s more. */
export function lookupIn({ server, name, regions }: Dns): Lookup {
  const resolver = new Resolver({ timeout: 500, tries: 2 })
  resolver.setServers([server])
  let known: { readonly address: string; readonly until: number } | undefined
  return async () => {
    if (known === undefined || performance.now() > known.until) {
      const [record] = await resolver.resolve4(name, { ttl: true }).catch((error: unknown) => {
        if (known === undefined) throw error
        return [{ address: known.address, ttl: 1 }]
      })
      const { address = '', ttl = 0 } = record ?? {}
      known = { address, until: performance.now() + 1000 * ttl }
    }
    return { address: known.address, place: regions[known.address] ?? known.address }
  }
}
