import { globSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { delimiter, join } from 'node:path'
import { shell } from './run-shell.ts'

/**
 * The global set-up of the tests that run vault-drill. It packs the checkout, and installs that file
 * as the README says. Afterwards, `vault-drill` in the PATH is the installed command, and `$PACKED`
 * is the packed file.
 * @returns the tear-down
 * @throws if npm fails
 */
export default async function installPackage(): Promise<(() => void) | undefined> {
  if (process.env.PACKED !== undefined) return // Vitest calls this once for each project
  // Outside the checkout, the package cannot use a dependency that it does not bundle.
  const folder = mkdtempSync(join(tmpdir(), 'installed-'))
  await shell(
    `chmod 755 . # some tests run the command as another user
    (cd "$CHECKOUT" && npm pack --loglevel error --pack-destination "$OLDPWD")
    npm install --global --prefix . --ignore-scripts --offline --cache ./empty ./vault-drill-*.tgz`,
    folder,
  )
  process.env.PACKED = join(folder, globSync('*.tgz', { cwd: folder })[0] as string)
  process.env.PATH = join(folder, 'bin') + delimiter + process.env.PATH
  return () => rmSync(folder, { recursive: true })
}

/**
 * The environment for a run of our own test projects, whose scenarios import private modules.
 * See `private-imports.ts`.
 */
export const WITH_PRIVATE_IMPORTS = {
  NODE_OPTIONS: `--import ${import.meta.resolve('./private-imports.ts')}`,
}
