import { execFileSync } from 'node:child_process'
import { cpSync, globSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { expect } from 'vitest'
import { parse } from 'yaml'
import { z } from 'zod'
import { sabotage } from './sabotage.ts'

export const CHECKOUT = join(import.meta.dirname, '../..')
const CASES = join(CHECKOUT, 'tests/cases')

const EXIT_CODES = { passed: 0, failed: 1, inconclusive: 2, refused: 64 } as const

/** tests/cases/README.md describes it. */
const CaseFile = z.strictObject({
  about: z.string(),
  setup: z.string().optional(),
  runs: z
    .array(
      z.strictObject({
        title: z.string().optional(),
        edits: z.array(z.tuple([z.string(), z.string(), z.string()])).default([]),
        command: z.string(),
        result: z.keyof(z.object(EXIT_CODES)),
        prints: z.array(z.string()).default([]),
      }),
    )
    .min(1),
})
type CaseFile = z.infer<typeof CaseFile>

/** One command of a case. `id` is the name of the case and the number of the run: `idle.2`. */
export type CaseRun = CaseFile['runs'][number] & {
  readonly name: string
  readonly id: string
  readonly setup: string | undefined
}

/** All runs of all cases in `tests/cases`. @throws for an invalid `case.yaml` */
export const readCases = (): readonly CaseRun[] =>
  globSync('*/case.yaml', { cwd: CASES })
    .sort()
    .flatMap((file) => {
      const name = dirname(file)
      const { data, error } = CaseFile.safeParse(parse(readFileSync(join(CASES, file), 'utf8')))
      if (error) throw new Error(`tests/cases/${file}: ${z.prettifyError(error)}`)
      return data.runs.map((run, i) => ({
        ...run,
        name,
        id: `${name}.${i + 1}`,
        setup: data.setup,
      }))
    })

export const titleOf = ({ id, title, command, result }: CaseRun): string =>
  `${id}: ${title ?? command}: ${result}`

export const needsContainers = ({ command, setup }: CaseRun): boolean =>
  setup !== undefined || !/--dry-run|^runbook (show|import) /.test(command)

/**
 * Copies the files of a case, applies the edits of the run, and runs `setup`.
 * @returns the copy. It is in the checkout, so that its scenarios can import `vault-drill`.
 */
export function prepareCase({ name, id, edits, setup }: CaseRun): string {
  const copy = join(CHECKOUT, 'reports/cases', id)
  rmSync(copy, { recursive: true, force: true })
  cpSync(join(CASES, name), copy, { recursive: true })
  for (const [file, text] of sabotage(copy, edits)) writeFileSync(join(copy, file), text)
  if (setup) execFileSync('bash', ['-ec', setup], { cwd: copy, env: { ...process.env, CHECKOUT } })
  return copy
}

/** @throws unless the command ended as the case says. Line breaks in the output do not count. */
export function expectAnswer(
  { result, prints }: CaseRun,
  ended: { readonly status: number | null; readonly stdout: string; readonly stderr: string },
): void {
  const printed = `${ended.stdout}${ended.stderr}`
  const missing = prints.filter((part) => !printed.replaceAll(/\s+/g, ' ').includes(part))
  expect({ exitCode: ended.status, missing }, printed).toEqual({
    exitCode: EXIT_CODES[result],
    missing: [],
  })
}
