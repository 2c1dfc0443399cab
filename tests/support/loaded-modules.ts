import { spawnSync } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { join, relative } from 'node:path'
import { fileURLToPath } from 'node:url'
import { CHECKOUT } from './checkout.ts'
import { newFolder } from './new-folder.ts'

const HOOK = `require('node:module').registerHooks({ load(url, context, next) {
  if (url.startsWith('file:')) require('node:fs').appendFileSync(__dirname + '/loaded', url + '\\n')
  return next(url, context)
} })`

type Loaded = {
  readonly stdout: string
  /** Our modules, by their paths below `harness/`. */
  readonly modules: readonly string[]
  /** The names of the packages, or of their scopes. */
  readonly packages: readonly string[]
}

/** Runs `vault-drill ARGS` in a new process and a new folder, and lists what Node has loaded. */
export function listLoaded(args: readonly string[]): Loaded {
  const cwd = newFolder()
  writeFileSync(join(cwd, 'hook.cjs'), HOOK)
  const cli = ['-r', './hook.cjs', join(CHECKOUT, 'harness/cli.ts')]
  const { stdout } = spawnSync(process.execPath, [...cli, ...args], { cwd, encoding: 'utf8' })
  const urls = readFileSync(join(cwd, 'loaded'), 'utf8').trim().split('\n')
  const packages = urls.flatMap((url) => /node_modules\/([^/]+)/.exec(url)?.[1] ?? [])
  const modules = urls
    .filter((url) => !url.includes('/node_modules/'))
    .map((url) => relative(join(CHECKOUT, 'harness'), fileURLToPath(url)))
  return { stdout, modules, packages: [...new Set(packages)].sort() }
}
