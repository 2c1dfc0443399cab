import { execFileSync } from 'node:child_process'
import { cpSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { readCodeVersion } from '../harness/lib/code-version.ts'

/**
 * Builds `dist` for `npm pack`. It has the layout of this checkout, with JavaScript in place of
 * TypeScript: Node strips no types below `node_modules`.
 */

const ROOT = join(import.meta.dirname, '..')
const DIST = join(ROOT, 'dist')

/** The folders that tsconfig.build.json compiles. Their other files, such as scripts, are copied. */
const COMPILED = ['harness', 'scenarios']
/** These parts are copied as they are. k6 reads the TypeScript in `load` itself. */
const COPIED = ['runbook', 'load', 'compose', 'vault-drill.schema.json']

rmSync(DIST, { recursive: true, force: true })
const tsc = join(ROOT, 'node_modules/typescript/bin/tsc')
execFileSync(process.execPath, [tsc, '-p', 'tsconfig.build.json'], { cwd: ROOT, stdio: 'inherit' })
for (const part of COMPILED) copy(part, /\.ts$|\/__snapshots__/)
for (const part of COPIED) copy(part, /\.test\./)
writeFileSync(join(DIST, 'version.json'), JSON.stringify(readCodeVersion()))
// The package bundles its dependencies. This one is optional, and needs a compiler to install.
rmSync(join(ROOT, 'node_modules/cpu-features'), { recursive: true, force: true })

function copy(part: string, leftOut: RegExp): void {
  const filter = (path: string) => !leftOut.test(path.slice(ROOT.length))
  cpSync(join(ROOT, part), join(DIST, part), { recursive: true, filter })
}
