import { execFileSync } from 'node:child_process'
import { cpSync, globSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { stripTypeScriptTypes } from 'node:module'
import { join } from 'node:path'
import { codeVersion } from './lib/code-version.ts'

/**
 * Makes the folder `dist` for `npm pack`. It has the same folders as this checkout, with JavaScript
 * in the place of TypeScript: Node reads no types below `node_modules`.
 */

const ROOT = join(import.meta.dirname, '..')
const DIST = join(ROOT, 'dist')
const PARTS = ['harness', 'scenarios', 'runbook', 'load', 'compose', 'docs']
const NOT_PACKED = /\.test\.|\/(selftest|test-support)\b|\/compose\/(files|compose\.yaml)/

rmSync(DIST, { recursive: true, force: true })
for (const part of PARTS) {
  const filter = (path: string) => !NOT_PACKED.test(path)
  cpSync(join(ROOT, part), join(DIST, part), { recursive: true, filter })
}
const tsc = join(ROOT, 'node_modules/typescript/bin/tsc')
const types = ['--noEmit', 'false', '--declaration', '--emitDeclarationOnly', '--outDir', DIST]
execFileSync(process.execPath, [tsc, ...types], { cwd: ROOT, stdio: 'inherit' })

const toJs = (text: string) => text.replaceAll(/(['"]\.\.?\/[\w./-]+)\.ts(?=['"])/g, '$1.js')
for (const file of globSync(['harness/**/*.ts', 'scenarios/*.ts'], { cwd: DIST })) {
  const path = join(DIST, file)
  const text = readFileSync(path, 'utf8')
  if (NOT_PACKED.test(path)) rmSync(path)
  else if (file.endsWith('.d.ts')) writeFileSync(path, toJs(text))
  else {
    const code = toJs(stripTypeScriptTypes(text)).replaceAll(/\.\/drill(?=[ '])/g, 'vault-drill')
    const isCommand = file === 'harness/cli.ts'
    writeFileSync(path.replace(/ts$/, 'js'), `${isCommand ? '#!/usr/bin/env node\n' : ''}${code}`)
    rmSync(path)
  }
}
writeFileSync(join(DIST, 'version.json'), JSON.stringify(codeVersion()))

// The package brings its dependencies. This one is optional, and who installs it needs a compiler.
rmSync(join(ROOT, 'node_modules/cpu-features'), { recursive: true, force: true })
