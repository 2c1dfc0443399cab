/**
 * Builds `dist`, for `npm pack` and for an installation from Git. It has the layout of this checkout,
 * because modules find their files by relative paths. It has JavaScript in place of TypeScript,
 * because Node strips no types below `node_modules`.
 */

import { cpSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { readCodeVersion } from '../harness/lib/code-version.ts'
import { compile, keepPublicTypes } from './package/compile.ts'
import { bundleLibraries } from './package/libraries.ts'
import { writeLicenses } from './package/licenses.ts'
import { DIST, ROOT } from './package/paths.ts'

/** The folders that tsconfig.build.json compiles. Their other files, such as scripts, are copied. */
const COMPILED = ['harness', 'scenarios']
/** These parts are copied as they are. k6 reads the TypeScript in `load` itself. */
const COPIED = ['runbook', 'load', 'compose', 'vault-drill.schema.json']

rmSync(DIST, { recursive: true, force: true })
compile()
const typeFiles = keepPublicTypes()
const codeFiles = await bundleLibraries()
writeLicenses([...typeFiles, ...codeFiles])
for (const part of COMPILED)
  copy(part, /\.ts$|\/__snapshots__|^\/harness\/(package\.json|node_modules)/)
for (const part of COPIED) copy(part, /\.test\.|^\/runbook\/steps\/README\.md$/)
writeFileSync(join(DIST, 'version.json'), JSON.stringify(readCodeVersion()))

function copy(part: string, leftOut: RegExp): void {
  const filter = (path: string): boolean => !leftOut.test(path.slice(ROOT.length))
  cpSync(join(ROOT, part), join(DIST, part), { recursive: true, filter })
}
