import { z } from 'zod'
import { formatBytes } from '../../lib/bytes.ts'
import { count } from '../../lib/count.ts'
import { Amounts } from '../../spec/amounts.ts'
import { type ClusterOptions, DEFAULT_KEY_SHARES } from '../../spec/cluster-options.ts'
import { Product } from '../../spec/product.ts'

/** What a snapshot states about its cluster, or what a sandbox has. An unknown fact is unset. */
export const ClusterFacts = z.strictObject({
  product: Product.optional(),
  version: z.string().optional(),
  voters: z.int().optional(),
  seal: z.string().optional(),
  /** Set only for a Shamir seal. */
  keyShares: z.strictObject({ shares: z.int(), threshold: z.int() }).optional(),
  amounts: Amounts.optional(),
})
export type ClusterFacts = z.infer<typeof ClusterFacts>

/** Returns the facts of a sandbox with these options. */
export function toSandboxFacts(
  product: Product,
  version: string,
  options: ClusterOptions,
): ClusterFacts {
  const { nodes = 3, seal = 'awskms', keyShares = DEFAULT_KEY_SHARES, synthetic } = options
  return {
    product,
    version,
    voters: nodes,
    seal,
    amounts: synthetic,
    ...(seal === 'shamir' && { keyShares }),
  }
}

export type Difference = {
  /** The key of the project file that would remove the difference. */
  readonly key: string
  /** What each side has, such as `5 voters`. */
  readonly real: string
  readonly drilled: string
  /**
   * Set if drills with this difference are no evidence for the real cluster. The value stays the
   * same across patch releases and usual growth, so that a review can accept the difference.
   */
  readonly identity?: string | undefined
}

/** A sandbox has about this much data of its own, from its set-up and its clients. */
const OWN_DATA = { bytes: 200_000, secrets: 100 }

/** Lists how a sandbox differs from the cluster of a real backup. More data is no difference. */
export function compareClusters(real: ClusterFacts, drilled: ClusterFacts): readonly Difference[] {
  type Describe = (facts: ClusterFacts) => string | undefined
  const compare = (key: string, describe: Describe, identify = describe): Difference[] => {
    const [ofReal, ofDrill] = [describe(real), describe(drilled)]
    if (ofReal === undefined || ofDrill === undefined || ofReal === ofDrill) return []
    const kinds = [identify(real), identify(drilled)]
    const identity = kinds[0] === kinds[1] ? undefined : kinds.join()
    return [{ key, real: ofReal, drilled: ofDrill, identity }]
  }
  const nameRelease =
    (parts: number): Describe =>
    ({ product, version = '' }) =>
      product && [product, version.match(/\d+/g)?.slice(0, parts).join('.')].join(' ').trim()
  const isSameProduct = real.product === drilled.product
  return [
    ...(isSameProduct && real.version === undefined
      ? []
      : compare(
          isSameProduct ? 'server.version' : 'server.product',
          nameRelease(3),
          nameRelease(2),
        )),
    ...compare('server.nodes', ({ voters }) => (voters ? count(voters, 'voter') : undefined)),
    ...compare('server.seal', ({ seal }) => seal && `the seal ${seal}`),
    ...compare(
      'server.key-shares and server.key-threshold',
      ({ keyShares: keys }) =>
        keys && `${count(keys.shares, 'key share')} with a threshold of ${keys.threshold}`,
      () => undefined,
    ),
    ...compareData(real.amounts, drilled.amounts),
  ]
}

/** Leases count only by their size, because their number can double within a day. */
function compareData(real: Amounts | undefined, drilled: Amounts | undefined): Difference[] {
  const isUnderHalf = (['bytes', 'secrets'] as const).some(
    (name) => Math.max(drilled?.[name] ?? 0, OWN_DATA[name]) < (real?.[name] ?? 0) / 2,
  )
  if (real === undefined || !isUnderHalf) return []
  const describe = ({ bytes, secrets }: Amounts) =>
    `${count(secrets, 'secret')} in ${formatBytes(bytes)}`
  const ofDrill = drilled ? describe(drilled) : 'almost no data'
  const identity = `${ofDrill}, 1e${Math.floor(Math.log10(real.bytes))} bytes`
  const ofReal = `${formatBytes(real.bytes)} of data (the equivalent of ${count(real.secrets, 'secret')})`
  return [{ key: 'data', real: ofReal, drilled: ofDrill, identity }]
}
