import { isBlock, readHclOrNothing, type Setting, textOf } from '../../lib/hcl.ts'
import type { Finding } from '../../project/init.ts'

/**
 * Extracts the cluster's size, public address and KMS key from a server configuration, without
 * validating them. Returns `[]` if the text is neither HCL nor JSON.
 */
export function findingsInConfig(text: string): readonly Finding[] {
  const settings = readHclOrNothing(text)
  const peers = new Set(
    ['storage', 'backend'].flatMap((name) =>
      valuesAt(settings, name, 'raft', 'retry_join', 'leader_api_addr'),
    ),
  )
  const nodeHosts = [...peers, ...valuesAt(settings, 'cluster_addr')].map(hostOf)
  // Often `api_addr` is the address of the node itself, which clients do not use.
  const addresses = valuesAt(settings, 'api_addr').filter(
    (address) => !nodeHosts.includes(hostOf(address)) && isName(hostOf(address)),
  )
  return [
    ...(peers.size > 0 ? [{ key: 'server.nodes', value: peers.size, from: 'retry_join' }] : []),
    ...addresses.map((value) => ({ key: 'site.address', value, from: 'api_addr' })),
    ...valuesAt(settings, 'seal', 'awskms', 'kms_key_id').map((id) => kmsFinding(id, 'kms_key_id')),
  ]
}

/** @param id a KMS key ID, an alias, or the ARN of either */
export const kmsFinding = (id: string, from: string): Finding => ({
  key: 'site.kms-alias',
  value: id.replace(/^arn:.*:/, ''),
  from,
})

/** Returns the string values at a path of block names and labels. */
function valuesAt(settings: readonly Setting[], ...[name, ...rest]: string[]): string[] {
  return settings
    .filter((each) => each.name === name)
    .flatMap(({ value }) => {
      if (isBlock(value)) return valuesAt(value.settings, ...rest)
      return rest.length === 0 && typeof value === 'string' ? textOf(value) : []
    })
}

const isName = (host: string): boolean => !/^[\d.]*$/.test(host)

const hostOf = (address: string): string => URL.parse(address)?.hostname ?? ''
