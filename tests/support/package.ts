import { chmodSync, existsSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { delimiter, join } from 'node:path'
import { readPackageVersion } from '../../harness/lib/package-version.ts'
import { writeJson } from '../../harness/lib/replace-file.ts'
import { runShell } from './run-shell.ts'

/**
 * The global set-up of the tests that run vault-drill. It packs the checkout, and installs that file
 * as the README says. The unit tests run meanwhile, and `wait-for-package.ts` waits for it.
 * Afterwards, `vault-drill` in the PATH is the installed command,
 * and `$PACKED` is the packed file.
 *
 * Two test commands share one installation if `$SHARED_INSTALLATION` names a new folder. The caller
 * removes that folder.
 * @returns the tear-down
 */
export default function installPackage(): (() => Promise<void>) | undefined {
  if (process.env.PACKED !== undefined) return // Vitest calls this once for each project
  const shared = process.env.SHARED_INSTALLATION
  // Outside the checkout, the package cannot use a dependency that it does not bundle.
  const folder = shared ?? mkdtempSync(join(tmpdir(), 'installed-'))
  process.env.PACKED = join(folder, `vault-drill-${readPackageVersion()}.tgz`)
  process.env.PATH = join(folder, 'bin') + delimiter + process.env.PATH
  const resultFile = join(folder, 'ended.json')
  if (existsSync(resultFile)) return
  chmodSync(folder, 0o755) // some tests run the command as another user
  const installed = runShell(
    `(cd "$CHECKOUT" && npm pack --loglevel error --pack-destination "$OLDPWD")
    npm install --global --prefix . --ignore-scripts --offline --cache ./empty ./vault-drill-*.tgz`,
    folder,
  ).then((ended) => writeJson(resultFile, ended))
  return async () => {
    await installed
    if (shared === undefined) rmSync(folder, { recursive: true })
  }
}

/**
 * The environment for a run of our own test projects, whose scenarios import private modules.
 * See `private-imports.ts`.
 */
export const WITH_PRIVATE_IMPORTS = {
  NODE_OPTIONS: `--import ${import.meta.resolve('./private-imports.ts')}`,
}
