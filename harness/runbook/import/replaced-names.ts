/** Finds the node ID and the addresses of the user's server configuration, which the sandbox replaces. */

import { listSandboxAddresses } from '../../cluster/regions.ts'
import { findNode, getNodeId } from '../../project/network.ts'
import type { ProcedureStep } from '../procedure.ts'
import { applySubstitutions } from '../substitutions.ts'
import { type ImportContext, type ImportFinding, requireEntry } from './findings.ts'

/**
 * Reports each line that names the configured node by an ID or an address that no sandbox node has,
 * or one of its peers by such an ID. `remove-peer` would succeed, and remove nothing.
 */
export function findReplacedNames(
  steps: readonly ProcedureStep[],
  { runbook: { configured, names, substitutions } }: ImportContext,
): readonly ImportFinding[] {
  const { file, nodeId, hosts } = configured
  const ids = names.hosts.map((host) => getNodeId(host, names))
  const foreign = hosts.filter((host) => !listSandboxAddresses(names).includes(host))
  const short = names.hosts.map((host) => host.replace(/\..*/, ''))
  const isShort = nodeId !== undefined && findNode(nodeId, names) !== undefined
  const patterns = [
    (nodeId ?? '').split(/\d+/).map(RegExp.escape).join('\\d+'),
    ...(isShort ? short.map(RegExp.escape) : []),
  ]
  const byId =
    nodeId && !ids.includes(nodeId)
      ? new RegExp(`(?:\\bid\\W+|remove-peer\\b.*[ "'])(${patterns.join('|')})(?![\\w.-])`)
      : undefined
  const lines = steps.flatMap(({ blocks, line }) =>
    applySubstitutions(blocks.join('\n'), substitutions)
      .executed.split('\n')
      .map((text, i) => ({ text, line: line + i })),
  )
  return lines.flatMap(({ text, line }) => {
    const node = text.includes('remove-peer') ? 'failed-node' : 'survivor'
    const substitute = (what: string, written: string, value: string) => {
      const says = `the sandbox has replaced the ${what} ${written} of ${file}. Which node is meant?`
      return requireEntry(line, says, ['runbook', 'substitutions', written], value)
    }
    const ofHosts = foreign
      .filter((host) => applySubstitutions(text, { [host]: '' }).applied.length > 0)
      .flatMap((host) => substitute('address', host, `$(drill-value ${node}) | ${names.hosts[0]}`))
    const [, id] = byId?.exec(text) ?? []
    if (id === undefined || ids.includes(id)) return ofHosts
    if (!isShort)
      return [...substitute('node ID', id, `$(drill-value ${node}-id) | ${ids[0]}`), ...ofHosts]
    const says = `the node ID is ${nodeId} in ${file}, but the sandbox's nodes have their full host names as IDs`
    return [...requireEntry(line, says, ['site', 'node-ids'], short), ...ofHosts]
  })
}
