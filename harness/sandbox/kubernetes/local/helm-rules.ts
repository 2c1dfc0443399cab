import { parse } from 'yaml'
import type { KubernetesOptions } from '../../../verdict/record/plan.ts'
import { ALWAYS_REPLACED, CONFIG, digestOf, TAG } from '../values.ts'

/** On the control plane and on the operator's host. */
export const HELM_RULES = '/opt/helm-rules.json'

/**
 * What `operator/helm` replaces in the values of a procedure, as JSON. Paths are lists of keys.
 * - `values`: those of the first installation. Each replacement comes from there.
 * - `replaced`: paths that are replaced whatever the procedure has, also with `--set`.
 * - `written`: paths with a value. It is replaced only in a file, and only if the file has it.
 * - `configs`: the SHA-256 of each server configuration for which the adapted one may stand. The
 *   empty one is among them only if the user has none.
 * - `isBuiltInChart`: its version is not that of an official chart.
 * @param installed YAML
 * @param upgradeTo a file may name this release to upgrade to it, so it is never replaced
 */
export function helmRulesOf(
  installed: string,
  { replaced = [], written = {}, chart }: Omit<KubernetesOptions, 'values'>,
  upgradeTo?: string,
): string {
  const values = parse(installed, { version: '1.1' })
  const { [CONFIG]: userConfig, ...plain } = written
  return JSON.stringify({
    values,
    replaced: [...new Set([...ALWAYS_REPLACED, ...replaced])].map((path) => path.split('.')),
    written: Object.entries(plain)
      .filter(([path, value]) => path !== TAG || value !== upgradeTo)
      .map(([path, value]) => [path.split('.'), value]),
    configs: [digestOf(values.server.ha.raft.config), userConfig ?? digestOf('')],
    isBuiltInChart: chart === undefined,
  })
}
