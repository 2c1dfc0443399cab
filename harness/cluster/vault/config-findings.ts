import { isBlock, readHclOrNothing, type Setting, unquoteHcl } from '../../lib/hcl.ts'
import type { ImpliedSetting } from '../../project/init.ts'

/**
 * Extracts the cluster's size, public address and KMS key from a server configuration, without
 * validating them. Returns `[]` if the text is neither HCL nor JSON.
 */
export function detectConfigSettings(text: string): readonly ImpliedSetting[] {
  const settings = readHclOrNothing(text)
  const peers = new Set(
    ['storage', 'backend'].flatMap((name) =>
      findStrings(settings, name, 'raft', 'retry_join', 'leader_api_addr'),
    ),
  )
  const nodeHosts = [...peers, ...findStrings(settings, 'cluster_addr')].map(parseUrlHostname)
  // Take `api_addr` as the public address only if it is a DNS name that belongs to no node.
  const addresses = findStrings(settings, 'api_addr').filter(
    (address) =>
      !nodeHosts.includes(parseUrlHostname(address)) && isName(parseUrlHostname(address)),
  )
  return [
    ...(peers.size > 0 ? [{ key: 'server.nodes', value: peers.size, from: 'retry_join' }] : []),
    ...addresses.map((value) => ({ key: 'site.address', value, from: 'api_addr' })),
    ...findStrings(settings, 'seal', 'awskms', 'kms_key_id').map((id) =>
      detectKmsAlias(id, 'kms_key_id'),
    ),
  ]
}

/** @param id a KMS key ID, an alias, or the ARN of either */
export const detectKmsAlias = (id: string, from: string): ImpliedSetting => ({
  key: 'site.kms-alias',
  value: id.replace(/^arn:.*:/, ''),
  from,
})

/** Returns the string values at a path of block names and labels. */
function findStrings(settings: readonly Setting[], ...[name, ...rest]: string[]): string[] {
  return settings
    .filter((each) => each.name === name)
    .flatMap(({ value }) => {
      if (isBlock(value)) return findStrings(value.settings, ...rest)
      return rest.length === 0 && typeof value === 'string' ? unquoteHcl(value) : []
    })
}

const isName = (host: string): boolean => !/^[\d.]*$/.test(host)

const parseUrlHostname = (address: string): string => URL.parse(address)?.hostname ?? ''
