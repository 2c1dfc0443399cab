import { unquoteHcl } from '../lib/hcl.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import { DEFAULT_PATHS, type SitePaths } from '../spec/site-names.ts'
import { type ProjectFile, ProjectPaths } from './schema.ts'
import { findSettings, flattenSettings, type Parent } from './user-config.ts'
import type { YamlKeys } from './yaml-file.ts'

type Parts = Pick<ProjectFile, 'server' | 'site'> & YamlKeys

/** The paths that a server configuration names, each with its block and its setting. */
const IN_CONFIG = [
  ['data', 'storage', 'path'],
  ['ca', 'storage', 'leader_ca_cert_file'],
  ['cert', 'listener', 'tls_cert_file'],
  ['key', 'listener', 'tls_key_file'],
] as const

/**
 * Resolves the paths on a node. `site.paths` takes precedence, then `server.config`, then defaults.
 * @throws {WrongInput} with both lines, if the two files contradict each other
 */
export function resolveSitePaths({ site, server, citeKey }: Parts, config: Parent): SitePaths {
  const found: Partial<Record<keyof SitePaths, string>> = {}
  for (const [name, block, setting] of IN_CONFIG) {
    const written = findSettings(config, block)
      .flatMap(flattenSettings)
      .filter((each) => each.name === setting)
      .flatMap(({ value, line }) => {
        // Ignore relative and templated paths, because their location on the node is unknown.
        const path = ProjectPaths.shape[name].safeParse(unquoteHcl(String(value))).data
        return path === undefined ? [] : [{ path, line }]
      })
    const [first] = written
    if (first === undefined) continue
    const declared = site.paths[name]
    if (declared !== undefined && !written.some(({ path }) => path === declared)) {
      throw new WrongInput(
        `${citeKey(['site', 'paths', name])}: the value is ${declared}, but ${server.config}:${first.line} has ${setting} = "${first.path}"; correct one of them, or remove site.paths.${name}`,
      )
    }
    found[name] = first.path
  }
  const declared = Object.entries(site.paths).filter(([, path]) => path !== undefined)
  return { ...DEFAULT_PATHS, ...found, ...Object.fromEntries(declared) }
}
