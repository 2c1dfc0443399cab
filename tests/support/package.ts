import { chmodSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { delimiter, join } from 'node:path'
import { readPackageVersion } from '../../harness/cli/package-version.ts'
import { writeJson } from '../../harness/lib/replace-file.ts'
import { runShell } from './run-shell.ts'

/**
 * The global set-up of the tests that run vault-drill. It packs the checkout, and installs that file
 * as the README says. That takes over a minute of one core, so the unit tests run meanwhile, and
 * `wait-for-package.ts` waits for it. Afterwards, `vault-drill` in the PATH is the installed command,
 * and `$PACKED` is the packed file.
 * @returns the tear-down
 */
export default function installPackage(): (() => Promise<void>) | undefined {
  if (process.env.PACKED !== undefined) return // Vitest calls this once for each project
  // Outside the checkout, the package cannot use a dependency that it does not bundle.
  const folder = mkdtempSync(join(tmpdir(), 'installed-'))
  chmodSync(folder, 0o755) // some tests run the command as another user
  const installed = runShell(
    `(cd "$CHECKOUT" && npm pack --loglevel error --pack-destination "$OLDPWD")
    npm install --global --prefix . --ignore-scripts --offline --cache ./empty ./vault-drill-*.tgz`,
    folder,
  ).then((ended) => writeJson(join(folder, 'ended.json'), ended))
  process.env.PACKED = join(folder, `vault-drill-${readPackageVersion()}.tgz`)
  process.env.PATH = join(folder, 'bin') + delimiter + process.env.PATH
  return async () => {
    await installed
    rmSync(folder, { recursive: true })
  }
}

/**
 * The environment for a run of our own test projects, whose scenarios import private modules.
 * See `private-imports.ts`.
 */
export const WITH_PRIVATE_IMPORTS = {
  NODE_OPTIONS: `--import ${import.meta.resolve('./private-imports.ts')}`,
}
