import { hash } from 'node:crypto'
import { createInterface } from 'node:readline/promises'
import { WrongInput } from '../lib/wrong-input.ts'

/** Returns the code with which a person confirms a plan. Any change of the plan changes it. */
export const computeCode = (plan: unknown): string =>
  hash('sha256', JSON.stringify(plan)).slice(0, 16)

type Options = { readonly yes?: string | undefined; readonly dryRun?: boolean | undefined }

/** Whether the command line asks to apply the plan that has this code. */
export const isConfirmed = (options: Options, code: string): boolean =>
  options.yes === code && !options.dryRun

/** Requires `--yes CODE` or a confirmation at the terminal. @throws {WrongInput} otherwise */
export async function confirmPlan(name: string, code: string, yes?: string): Promise<void> {
  if (isConfirmed({ yes }, code)) return
  if (process.stdin.isTTY) {
    using terminal = createInterface({ input: process.stdin, output: process.stdout })
    const answer = await terminal.question(`Type "${name}" to apply this plan: `).catch(() => '')
    if (answer.trim() === name) return
  }
  throw new WrongInput(`This plan was not applied. To apply it, add --yes ${code}`)
}
