/**
 * Bundles the libraries into `dist/node_modules`, with one file for each specifier that we load.
 * Our own modules stay as they are, and find a library by its name, as in a checkout.
 */

import { cpSync, globSync, readFileSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import 'reflect-metadata' // @peculiar/x509 cannot be imported without it
import { build } from 'rolldown'
import harness from '../../harness/package.json' with { type: 'json' }
import { DIST, LIBRARIES, namePackage, ROOT } from './paths.ts'

const require = createRequire(import.meta.url)

/** One of Node's two ways to load a library. A library can have other code for each. */
type Loader = {
  /** The condition in the `exports` of a package. */
  readonly condition: string
  /** Captures the specifiers that our compiled code loads in this way. */
  readonly use: RegExp
  readonly format: 'esm' | 'cjs'
  readonly extension: string
  /** Returns a module that passes on all that Node would get for the specifier. */
  readonly writeEntry: (specifier: string) => Promise<string>
}

const LOADERS: readonly Loader[] = [
  {
    condition: 'import',
    use: /\b(?:from |import |import\()['"]([^'"]+)/g,
    format: 'esm',
    extension: 'mjs',
    // A bundler cannot tell the names that a CommonJS library exports, but Node can.
    async writeEntry(specifier) {
      const names = Object.keys(await import(specifier)).filter((name) => name !== 'module.exports')
      return `export { ${names.join(', ')} } from '${specifier}'`
    },
  },
  {
    condition: 'default',
    use: /\bloadOnUse\(['"]([^'"]+)/g,
    format: 'cjs',
    extension: 'cjs',
    writeEntry: async (specifier) => `module.exports = require('${specifier}')`,
  },
]

/** Captures the files of libraries that a report has inside. */
const INLINED = /\binlineFile\(['"]([^'"]+)/g

/** ssh2 tries these native modules, and works without them. */
const NATIVE = /^cpu-features$|\.node$/

/**
 * Bundles what the compiled modules in `dist` load.
 * @returns the files that it took from libraries
 */
export async function bundleLibraries(): Promise<readonly string[]> {
  const modules = globSync('{harness,scenarios}/**/*.js', { cwd: DIST })
  const code = modules.map((file) => readFileSync(join(DIST, file), 'utf8')).join('\n')
  const findUses = (use: RegExp): readonly string[] =>
    [...new Set(code.matchAll(use).map(([, specifier = '']) => specifier))]
      .filter((specifier) => namePackage(specifier) in harness.dependencies)
      .sort()

  const targets: Target[] = []
  const sources: string[] = []
  for (const loader of LOADERS) {
    const specifiers = findUses(loader.use)
    sources.push(...(await bundle(specifiers, loader)))
    for (const specifier of specifiers) {
      const file = `${nameEntry(specifier)}.${loader.extension}`
      targets.push({ specifier, condition: loader.condition, file })
    }
  }
  for (const specifier of findUses(INLINED)) {
    sources.push(require.resolve(specifier))
    cpSync(require.resolve(specifier), join(LIBRARIES, specifier))
    targets.push({ specifier, condition: 'default', file: specifier })
  }
  for (const name of Object.keys(harness.dependencies)) writeManifest(name, targets)
  return sources
}

/** A specifier's file, relative to `dist/node_modules`. */
type Target = { readonly specifier: string; readonly condition: string; readonly file: string }

const nameEntry = (specifier: string): string =>
  specifier === namePackage(specifier) ? `${specifier}/index` : specifier.replace(/\.js$/, '')

/** Code that several libraries share exists once, and a library loads only the code that it needs. */
async function bundle(specifiers: readonly string[], loader: Loader): Promise<readonly string[]> {
  const { format, extension, writeEntry } = loader
  // These files do not exist. Their folder decides where libraries are found.
  const locateEntry = (specifier: string): string =>
    join(ROOT, 'harness', `${encodeURIComponent(specifier)}.${extension}`)
  const entries = new Map(specifiers.map((specifier) => [locateEntry(specifier), specifier]))
  const { output } = await build({
    cwd: ROOT,
    input: Object.fromEntries(
      [...entries].map(([path, specifier]) => [nameEntry(specifier), path]),
    ),
    platform: 'node',
    tsconfig: false,
    external: NATIVE,
    plugins: [
      {
        name: 'entries',
        resolveId: {
          filter: { id: /%|\.[cm]js$/ },
          handler: (id) => (entries.has(id) ? id : null),
        },
        load: (id) => (entries.has(id) ? writeEntry(entries.get(id) as string) : null),
      },
    ],
    // CommonJS libraries expect these. They name only files for features that we do not use.
    transform: {
      define:
        format === 'esm'
          ? { __dirname: 'import.meta.dirname', __filename: 'import.meta.filename' }
          : {},
    },
    output: {
      dir: LIBRARIES,
      format,
      entryFileNames: `[name].${extension}`,
      chunkFileNames: `shared/[name]-[hash].${extension}`,
      sanitizeFileName: false,
      keepNames: true, // errors are told apart by the names of their classes
      comments: { legal: true, annotation: false, jsdoc: false },
    },
  })
  return output.flatMap((file) => (file.type === 'chunk' ? file.moduleIds : []))
}

function writeManifest(name: string, targets: readonly Target[]): void {
  const own = targets.filter(({ specifier }) => namePackage(specifier) === name)
  if (own.length === 0) throw new Error(`harness/package.json has ${name}, but no module loads it`)
  const exports: Record<string, Record<string, string>> = {}
  for (const { specifier, condition, file } of own) {
    const subpath = specifier.replace(name, '.')
    exports[subpath] = { ...exports[subpath], [condition]: file.replace(name, '.') }
  }
  const version = harness.dependencies[name as keyof typeof harness.dependencies]
  writeFileSync(join(LIBRARIES, name, 'package.json'), JSON.stringify({ name, version, exports }))
}
