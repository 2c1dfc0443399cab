import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { DIST, findPackage } from './paths.ts'

const HEADING =
  'vault-drill contains code of the following npm packages, each under its own license.'
/** Some packages have their license only as the last section of their README. */
const IN_README = /^#* ?licen[cs]e$.*/ims
const RULE = `\n\n${'='.repeat(80)}\n`

/** Writes the version, the license and the notices of each package that has one of the files. */
export function writeLicenses(files: readonly string[]): void {
  const folders = new Set(files.flatMap((file) => findPackage(file)?.folder ?? []))
  const sections = new Set([...folders].map(describePackage))
  writeFileSync(join(DIST, 'LICENSES.txt'), `${[HEADING, ...[...sections].sort()].join(RULE)}\n`)
}

function describePackage(folder: string): string {
  const read = (file: string): string => readFileSync(join(folder, file), 'utf8').trim()
  const { name, version, license, author } = JSON.parse(read('package.json'))
  const readAll = (names: RegExp): readonly string[] =>
    readdirSync(folder)
      .filter((file) => names.test(file))
      .map(read)
  const files = readAll(/^(licen[cs]e|copying|(copyright)?notice)/i)
  const texts =
    files.length > 0
      ? files
      : readAll(/^readme/i).flatMap((text) => IN_README.exec(text)?.[0] ?? [])
  const facts = [`${name} ${version}`]
  if (typeof license === 'string') facts.push(`License: ${license}`)
  else if (texts.length === 0) throw new Error(`${name} states no license, so we cannot bundle it`)
  if (author) facts.push(`Author: ${author.name ?? author}`)
  return [facts.join('\n'), ...texts].join('\n\n')
}
