import { readFileSync } from 'node:fs'
import module from 'node:module' // as a whole: an old Node lacks findPackageJSON

/** Returns the version of vault-drill, such as `1.0.0`. */
export function readPackageVersion(): string {
  const manifest = module.findPackageJSON('../../', import.meta.url) // not that of harness/
  return manifest ? JSON.parse(readFileSync(manifest, 'utf8')).version : 'unknown'
}
