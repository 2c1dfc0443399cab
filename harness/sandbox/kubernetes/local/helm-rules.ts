import { parseYaml } from '../../../lib/yaml.ts'
import type { KubernetesOptions } from '../../../spec/cluster-options.ts'
import { SECURITY_CONTEXT } from '../ipc-lock.ts'
import { ALWAYS_REPLACED, CONFIG, hashConfig, TAG } from '../values.ts'

/** The path of the rules file, on the control plane and on the operator's host. */
export const HELM_RULES = '/opt/helm-rules.json'

/**
 * Builds the JSON rules by which `operator/helm` adapts a procedure's values. Paths are key lists.
 * - `values`: the values of the first installation, which supply each replacement.
 * - `replaced`: paths that are always replaced, even if they come from `--set`.
 * - `written`: pairs of path and value, replaced only if a values file has exactly that value.
 * - `configs`: the SHA-256 of each server configuration that the adapted one may replace.
 * - `isBuiltInChart`: if true, `--version` is ignored.
 * An empty configuration is accepted only if the user's values have none.
 * @param installed the values of the first installation, as YAML
 * @param upgradeTo an image tag that is never replaced, so that a values file can upgrade to it
 */
export function buildHelmRules(
  installed: string,
  { replaced = [], written = {}, chart }: Omit<KubernetesOptions, 'values'>,
  upgradeTo?: string,
): string {
  const values = parseYaml(installed, { version: '1.1' })[0].toJS()
  const { [CONFIG]: userConfig, ...plain } = written
  const added = values.server.statefulSet ? [SECURITY_CONTEXT] : []
  return JSON.stringify({
    values,
    replaced: [...new Set([...ALWAYS_REPLACED, ...added, ...replaced])].map((path) =>
      path.split('.'),
    ),
    written: Object.entries(plain)
      .filter(([path, value]) => path !== TAG || value !== upgradeTo)
      .map(([path, value]) => [path.split('.'), value]),
    configs: [hashConfig(values.server.ha.raft.config), userConfig ?? hashConfig('')],
    isBuiltInChart: chart === undefined,
  })
}
