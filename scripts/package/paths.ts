import { join } from 'node:path'

export const ROOT = join(import.meta.dirname, '../..')
export const DIST = join(ROOT, 'dist')

/** Node and TypeScript look here first for a library that a file of `dist` imports. */
export const LIBRARIES = join(DIST, 'node_modules')

/** Returns the package of a specifier: `@aws-sdk/client-s3`, or `uplot` for `uplot/dist/uPlot.css`. */
export const namePackage = (specifier: string): string =>
  specifier.split('/', specifier.startsWith('@') ? 2 : 1).join('/')

/** Returns the installed package that has a file, or `undefined` for a file of ours. */
export function findPackage(file: string): { name: string; folder: string } | undefined {
  const [, modules, inside] = /^(.*\/node_modules\/)(.+)$/.exec(file) ?? []
  if (modules === undefined || inside === undefined) return undefined
  const name = namePackage(inside)
  return { name, folder: modules + name }
}
