import { DEFAULT_NAMES } from '../verdict/record/plan.ts'

/** Reads a setting of a `listener "tcp"` block, without its quotes. */
type ReadSetting<Block> = (block: Block, name: string) => string | undefined

/**
 * Sorts TCP listeners so that the client listener comes first. In order of importance, that
 * listener is not for metrics, is not on loopback, and has the port of `api_addr`.
 */
export function rankListeners<Block>(
  blocks: readonly Block[],
  apiAddress: string | undefined,
  read: ReadSetting<Block>,
): readonly Block[] {
  const apiPort = parseAddressPort(apiAddress) ?? DEFAULT_NAMES.port
  const rankListener = (block: Block) => {
    const address = read(block, 'address') ?? DEFAULT_ADDRESS
    return (
      (/metrics/.test(read(block, 'role') ?? read(block, 'purpose') ?? '') ? 4 : 0) +
      (LOOPBACK.test(address) ? 2 : 0) +
      ((parseAddressPort(address) ?? DEFAULT_NAMES.port) === apiPort ? 0 : 1)
    )
  }
  return blocks.toSorted((a, b) => rankListener(a) - rankListener(b))
}

/** Where a listener without `address` listens. */
export const DEFAULT_ADDRESS = '127.0.0.1:8200'

/** An address or a URL on the loopback interface. */
export const LOOPBACK = /^(\w+:\/\/)?(127\.|localhost\b|\[::1\])/

/** Returns the port of an address or a URL, or `undefined` if it has no numeric port. */
export const parseAddressPort = (address = ''): number | undefined =>
  Number(/:(\d+)\/?$/.exec(address)?.[1]) || undefined
