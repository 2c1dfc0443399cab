import { execFileSync } from 'node:child_process'
import { cpSync, existsSync, globSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { stripTypeScriptTypes } from 'node:module'
import { dirname, join } from 'node:path'
import { readCodeVersion } from '../harness/lib/code-version.ts'

/**
 * Builds `dist` for `npm pack`. It has the layout of this checkout, with JavaScript in place of
 * TypeScript: Node strips no types below `node_modules`. After the pack, `--restore` runs.
 */

const ROOT = join(import.meta.dirname, '..')
const DIST = join(ROOT, 'dist')
const PARTS = [
  'harness',
  'scenarios',
  'runbook',
  'load',
  'compose',
  'docs',
  'SECURITY.md',
  'vault-drill.schema.json',
]
const NOT_PACKED = /\.test\.|\/compose\/(files|compose\.yaml)/

/** npm packs the README of the root and no other, so the package's is there during the pack. */
const README = join(ROOT, 'README.md')
const SAVED_README = join(ROOT, '.drill/README.md')
const GENERATED = '<!-- Generated for the package by scripts/build-package.ts. -->\n'

restoreReadme() // also after an interrupted pack
if (!process.argv.includes('--restore')) build()

function restoreReadme(): void {
  if (readFileSync(README, 'utf8').startsWith(GENERATED)) cpSync(SAVED_README, README)
}

function build(): void {
  rmSync(DIST, { recursive: true, force: true })
  for (const part of PARTS) {
    const filter = (path: string) => !NOT_PACKED.test(path.slice(ROOT.length))
    cpSync(join(ROOT, part), join(DIST, part), { recursive: true, filter })
  }
  compile()
  writeFileSync(join(DIST, 'version.json'), JSON.stringify(readCodeVersion()))
  for (const file of globSync('docs/**/*.md', { cwd: DIST })) {
    const path = join(DIST, file)
    writeFileSync(path, packedMarkdown(readFileSync(path, 'utf8'), dirname(path)))
  }
  cpSync(README, SAVED_README)
  writeFileSync(README, GENERATED + packedMarkdown(readFileSync(README, 'utf8'), DIST, 'dist/'))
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
    const text = renameCommand(readFileSync(path, 'utf8'))
    if (NOT_PACKED.test(`/${file}`)) rmSync(path)
    else if (file.endsWith('.d.ts')) writeFileSync(path, toJs(text))
    else {
      const shebang = file === 'harness/cli.ts' ? '#!/usr/bin/env node\n' : ''
      writeFileSync(path.replace(/ts$/, 'js'), shebang + toJs(stripTypeScriptTypes(text)))
      rmSync(path)
    }
  }
}

function renameCommand(text: string): string {
  return text.replaceAll(/\.\/drill(?=[ '])/g, 'vault-drill')
}

/**
 * Markdown for the package. A link to a file that is not packed becomes plain text.
 * @param folder in which the links are resolved
 * @param prefix goes before each relative link
 */
function packedMarkdown(text: string, folder: string, prefix = ''): string {
  const link = /\[([^\]]*)\]\((?!\w+:)([^)#]+)(#[^)]*)?\)/g
  return renameCommand(text).replaceAll(link, (_, label, target, anchor = '') =>
    existsSync(join(folder, target)) ? `[${label}](${prefix}${target}${anchor})` : label,
  )
}
