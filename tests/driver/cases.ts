import { globSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { parse } from 'yaml'
import { z } from 'zod'
import { Reason } from '../../harness/verdict/record/verdict.ts'
import { CHECKOUT } from '../support/checkout.ts'

export const CASES = join(CHECKOUT, 'tests/cases')

export const EXIT_CODES = { passed: 0, failed: 1, inconclusive: 2, refused: 64 } as const

/** A missed objective, a check that does not hold, or a failed step of a procedure. */
const Failure = z.union([
  z.strictObject({ objective: z.string(), reason: Reason }),
  z.strictObject({ check: z.string() }),
  z.strictObject({ procedure: z.string(), step: z.number() }),
])
export type Failure = z.infer<typeof Failure>

const Text = z.string().min(1)

const Run = z
  .strictObject({
    name: z.string().optional(),
    title: z.string().optional(),
    edits: z.array(z.tuple([z.string(), z.string(), z.string()])).default([]),
    command: z.string(),
    alone: z.boolean().optional(),
    result: z.keyof(z.object(EXIT_CODES)),
    prints: z.array(z.union([Text.transform((text) => [text]), z.array(Text)])).default([]),
    'fails-with': z.array(Failure).default([]),
    only: z.boolean().default(false),
  })
  .refine((run) => run.result === 'passed' || run.prints.length + run['fails-with'].length > 0, {
    error: 'A run that does not pass must state its reason in "prints" or "fails-with"',
  })

const fitsBatch = (run: z.infer<typeof Run>): boolean =>
  splitCommand(run).names.length > 0 &&
  run.result === 'passed' &&
  run.edits.length + run.prints.length === 0

/** tests/cases/README.md describes the format. */
const Case = z
  .strictObject({
    about: z.string(),
    files: z.enum(['folder', 'checkout']).default('folder'),
    needs: z.string().optional(),
    'on-demand': z.boolean().default(false),
    setup: z.string().optional(),
    batch: z.boolean().default(false),
    proxy: z.boolean().default(false),
    runs: z.array(Run).min(1),
  })
  .refine(({ batch, runs }) => !batch || runs.every(fitsBatch), {
    error: 'Each run of a batch must name its scenarios and pass, without "edits" or "prints"',
  })
  .refine(({ batch, proxy }) => batch || !proxy, { error: 'Only a batch can have "proxy"' })
export type Case = z.input<typeof Case>

/** One command of a case. `id` ends with the run's name or number: `no-tls/2`. */
export type CaseRun = z.infer<typeof Run> &
  Omit<z.infer<typeof Case>, 'runs'> & { readonly folder: string; readonly id: string }

/** Validates a case, and returns its runs. @throws for an invalid case */
export function runsOf(folder: string, given: Case): readonly CaseRun[] {
  const { data, error } = Case.safeParse(given)
  if (error) throw new Error(`tests/cases/${folder}/case.yaml: ${z.prettifyError(error)}`)
  const { runs, ...common } = data
  return runs.map((run, i) => ({ ...common, ...run, folder, id: `${folder}/${run.name ?? i + 1}` }))
}

/** Reads the runs of all cases in `tests/cases`. @throws for an invalid `case.yaml` */
export const readCases = (): readonly CaseRun[] =>
  globSync('*/case.yaml', { cwd: CASES })
    .sort()
    .flatMap((file) => runsOf(dirname(file), parse(readFileSync(join(CASES, file), 'utf8'))))

/** Returns one run, such as `no-tls/2`. @throws if `tests/cases` has no such run */
export function findCase(id: string): CaseRun {
  const run = readCases().find((each) => each.id === id)
  if (run === undefined) throw new Error(`tests/cases has no run ${id}`)
  return run
}

/** Splits `run NAME... OPTIONS`. Any other command has neither names nor options. */
export function splitCommand({ command }: { readonly command: string }) {
  const [, names = '', options = ''] = /^run\b((?: \w\S*)*)(.*)/.exec(command) ?? []
  return { names: names.split(' ').slice(1), options: options.trim() }
}

/** The first scenario that the command runs, if it is a `run` command. */
export const scenarioOf = (run: CaseRun): string | undefined => splitCommand(run).names[0]

/** Whether a run needs Docker. The other runs are quick, and `dry-runs.contract.test.ts` has them. */
export const needsContainers = ({ command, setup, files }: CaseRun): boolean =>
  files === 'checkout' ||
  setup !== undefined ||
  !/--dry-run|^(init|runbook (show|import)) /.test(command)
