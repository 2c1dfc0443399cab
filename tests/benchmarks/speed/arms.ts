/** The two checkouts that the benchmark `speed` compares, and the commands that it runs in them. */

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { appendFileSync, cpSync, existsSync, mkdirSync, mkdtempSync } from 'node:fs'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { maskCredentials } from '../../../harness/lib/secret.ts'
import { resolveRelease } from '../../../harness/sandbox/images/images.ts'
import type { Product } from '../../../harness/spec/product.ts'

const ROOT = join(import.meta.dirname, '../../..')

/** A checkout whose speed is measured. */
export type Arm = { readonly name: string; readonly root: string }

/** Returns a clone of the commit, which later benchmarks reuse, and this checkout. */
export async function prepareArms(commit: string): Promise<readonly [Arm, Arm]> {
  const id = (await execute(['git', 'rev-parse', '--verify', `${commit}^{commit}`], ROOT)).output
  const root = join(ROOT, '.drill/benchmarks', id)
  if (!existsSync(root)) await execute(['git', 'clone', '--no-checkout', ROOT, root], ROOT)
  await execute(['git', 'checkout', '--force', id], root)
  const arms = [
    { name: id.slice(0, 8), root },
    { name: 'this checkout', root: ROOT },
  ] as const
  // The first command installs the npm packages, and only `test` installs those of the tests.
  for (const arm of arms) await drill(arm, ['test', '--help'], arm.root)
  return arms
}

/** Creates a project with Vault's default timing, and with the release that this checkout pins. */
export function createProject(parent: string, product: Product): string {
  const folder = mkdtempSync(join(parent, 'project-'))
  cpSync(join(import.meta.dirname, 'project'), folder, { recursive: true })
  const server = `server: { product: ${product}, version: "${resolveRelease(product)}" }\n`
  appendFileSync(join(folder, 'vault-drill.yaml'), server)
  return folder
}

export type Executed = { readonly wallMs: number; readonly output: string }

/** Runs `./drill` of a checkout. */
export const drill = (arm: Arm, args: readonly string[], cwd: string): Promise<Executed> =>
  execute([join(arm.root, 'drill'), ...args], cwd)

const LOG = join(ROOT, 'reports/benchmarks/speed.log')

/**
 * Runs a command, and appends its output to {@link LOG}.
 * @throws if it fails, because the time of a failed command says nothing
 */
export async function execute(command: readonly string[], cwd: string): Promise<Executed> {
  const [program = '', ...args] = command
  const from = performance.now()
  const child = spawn(program, args, { cwd, stdio: ['ignore', 'pipe', 'pipe'] })
  const [[status], output, errors] = await Promise.all([
    once(child, 'close'),
    text(child.stdout),
    text(child.stderr),
  ])
  const wallMs = performance.now() - from
  mkdirSync(join(LOG, '..'), { recursive: true })
  appendFileSync(LOG, maskCredentials(`$ ${command.join(' ')}\n${errors}${output}\n`))
  if (status !== 0) throw new Error(`${command.join(' ')} has ended with ${status}; see ${LOG}`)
  return { wallMs, output: output.trim() }
}
