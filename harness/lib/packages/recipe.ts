import { createHash } from 'node:crypto'
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { parseEnv } from 'node:util'

export const imageNames = [
  // Others are built on these two.
  'debian',
  'base',
  'openbao',
  'vault',
  'awskms',
  'localstack',
  'toxiproxy',
  'haproxy',
  'toolbox',
  'operator',
  'k6',
  'monitoring',
  'dns',
  'database',
  'kubernetes',
] as const

export type ImageName = (typeof imageNames)[number]

/** Has a folder for each image, and `versions.env`. */
export const composeFolder = join(import.meta.dirname, '../../../compose')

const pins = parseEnv(readFileSync(join(composeFolder, 'versions.env'), 'utf8'))

/** @throws {Error} when `versions.env` does not have it. */
export function pinned(key: string): string {
  const value = pins[key]
  if (value === undefined) throw new Error(`compose/versions.env has no ${key}`)
  return value
}

/** @param wanted another release than the current one: its number, or `previous` for a server */
export function versionOf(name: ImageName, wanted = 'current'): string {
  if (wanted === 'current') return pinned(`${name.toUpperCase()}_VERSION`)
  return wanted === 'previous' ? pinned(`${name.toUpperCase()}_PREVIOUS`) : wanted
}

/** The image that this one is built on, if any: its Dockerfile begins with `ARG BASE=NAME`. */
export const baseOf = (name: ImageName): ImageName | undefined => {
  const recipe = readFileSync(join(composeFolder, name, 'Dockerfile'), 'utf8')
  return /^ARG BASE=(\w+)$/m.exec(recipe)?.[1] as ImageName | undefined
}

/** Increase it when a code change alters the images, so that older ones are not used. */
const REVISION = 1

/**
 * Name of the assembled image. It ends in a hash of everything that decides the content, so two
 * checkouts on one engine never use each other's images.
 */
export const tagOf = (name: ImageName, version = versionOf(name)): string =>
  `vault-drill/${name}:${version}-${recipeHash(name, version)}`

function recipeHash(name: ImageName, version: string): string {
  const hash = createHash('sha256')
  const add = (text: string) => hash.update(`${text.length}:${text}`)
  add(`${REVISION} ${process.arch} ${name} ${version}`)
  for (const file of readdirSync(join(composeFolder, name)).toSorted()) {
    add(file)
    add(readFileSync(join(composeFolder, name, file), 'utf8'))
  }
  const base = baseOf(name)
  if (base !== undefined) add(recipeHash(base, versionOf(base)))
  return hash.digest('hex').slice(0, 12)
}
