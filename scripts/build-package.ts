import { execFileSync } from 'node:child_process'
import { cpSync, globSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { stripTypeScriptTypes } from 'node:module'
import { join } from 'node:path'
import { readCodeVersion } from '../harness/lib/code-version.ts'

/**
 * Builds `dist` for `npm pack`. It has the layout of this checkout, with JavaScript in place of
 * TypeScript: Node strips no types below `node_modules`.
 */

const ROOT = join(import.meta.dirname, '..')
const DIST = join(ROOT, 'dist')
const PARTS = ['harness', 'scenarios', 'runbook', 'load', 'compose', 'vault-drill.schema.json']
const NOT_PACKED = /\.test\.|\/__snapshots__/

build()

function build(): void {
  rmSync(DIST, { recursive: true, force: true })
  for (const part of PARTS) {
    const filter = (path: string) => !NOT_PACKED.test(path.slice(ROOT.length))
    cpSync(join(ROOT, part), join(DIST, part), { recursive: true, filter })
  }
  compile()
  writeFileSync(join(DIST, 'version.json'), JSON.stringify(readCodeVersion()))
  // The package bundles its dependencies. This one is optional, and needs a compiler to install.
  rmSync(join(ROOT, 'node_modules/cpu-features'), { recursive: true, force: true })
}

function compile(): void {
  const tsc = join(ROOT, 'node_modules/typescript/bin/tsc')
  const types = ['--noEmit', 'false', '--declaration', '--emitDeclarationOnly', '--outDir', DIST]
  execFileSync(process.execPath, [tsc, ...types], { cwd: ROOT, stdio: 'inherit' })
  // tsc has written declarations for the whole checkout.
  for (const name of globSync('*', { cwd: DIST }).filter((each) => !PARTS.includes(each))) {
    rmSync(join(DIST, name), { recursive: true })
  }
  const toJs = (text: string) => text.replaceAll(/(['"]\.\.?\/[\w./-]+)\.ts(?=['"])/g, '$1.js')
  for (const file of globSync('{harness,scenarios}/**/*.ts', { cwd: DIST })) {
    const path = join(DIST, file)
    const text = readFileSync(path, 'utf8')
    if (NOT_PACKED.test(`/${file}`)) rmSync(path)
    else if (file.endsWith('.d.ts')) writeFileSync(path, toJs(text))
    else {
      const shebang = file === 'harness/cli.ts' ? '#!/usr/bin/env node\n' : ''
      writeFileSync(path.replace(/ts$/, 'js'), shebang + toJs(stripTypeScriptTypes(text)))
      rmSync(path)
    }
  }
}
