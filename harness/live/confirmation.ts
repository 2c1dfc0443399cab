import { hash } from 'node:crypto'

/** Returns the code with which a person confirms a plan. Any change of the plan changes it. */
export const computeCode = (plan: unknown): string =>
  hash('sha256', JSON.stringify(plan)).slice(0, 16)

type Options = { readonly yes?: string | undefined; readonly dryRun?: boolean | undefined }

/** Whether the command line asks to apply the plan that has this code. */
export const isConfirmed = (options: Options, code: string): boolean =>
  options.yes === code && !options.dryRun
