import { Resolver } from 'node:dns/promises'
import type { Lookup, Resolved } from '../../lib/http.ts'

export type Dns = {
  /** The address of the DNS server. */
  readonly server: string
  readonly name: string
  /** Maps the address of each load balancer to its region, and to where this host reaches it. */
  readonly regions: Readonly<Record<string, Resolved>>
}

/** Creates a resolver that caches for the TTL. If DNS fails, the cached address lasts 1 s more. */
export function createLookup({ server, name, regions }: Dns): Lookup {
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
    const destination = regions[known.address]
    if (destination === undefined) throw new Error(`no load balancer is at ${known.address}`)
    return destination
  }
}
