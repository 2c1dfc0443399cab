import { z } from 'zod'
import { list } from '../../verdict/record/files.ts'

const Problem = z.object({
  title: z.string(),
  about: z.enum(['failed', 'known', 'unclear']),
  times: z.number(),
  firstRound: z.number(),
  /** The folder of the run in which the problem first occurred. */
  run: z.string(),
  /** Sequences that reproduce a new failure, shortest first. Unset once shrinking is finished. */
  forms: z.array(list(z.string())).optional(),
  /** Shorter sequences that did not reproduce the failure. They are not tried again. */
  tooFew: z.array(z.string()).optional(),
  /** The command that reproduces the failure. */
  command: z.string().optional(),
  /** A sentence that says whether the failure was reproduced. */
  again: z.string().optional(),
})
export type Problem = z.infer<typeof Problem>

/** The state of a search. It is saved after each batch, so that the search can be resumed. */
export const Summary = z.object({
  /** The number of the last round that was generated. */
  drawn: z.number(),
  /** How many rounds ran to completion. */
  rounds: z.number(),
  passed: z.number(),
  /** A counter for the file names of reproduction attempts. */
  attempts: z.number(),
  /** Failures, inconclusive results and failed procedures, by their key. */
  problems: z.record(z.string(), Problem),
})
export type Summary = z.infer<typeof Summary>

const HEADINGS = {
  failed: 'Failures',
  known: 'Bugs that docs/bugs.md describes',
  unclear: 'Inconclusive, or procedures that stopped',
}

/** Formats the text of `summary.txt`. */
export const formatSearchSummary = ({ rounds, passed, problems }: Summary): string =>
  [
    `${rounds} rounds, ${passed} passed`,
    ...Object.entries(HEADINGS).flatMap(([about, heading]) => {
      const some = Object.entries(problems).filter(([, problem]) => problem.about === about)
      const lines = some.toSorted(([, a], [, b]) => b.times - a.times).flatMap(describeProblem)
      return lines.length === 0 ? [] : ['', heading, ...lines]
    }),
  ].join('\n')

const describeProblem = ([, problem]: readonly [string, Problem]): readonly string[] => {
  const { title, times, firstRound, run, command, forms, again } = problem
  const shortest = forms?.[0]?.join(', ') || 'no fault at all'
  return [
    `  ${times} × ${title}`,
    `      see it: ${command ?? `./drill report ${run}   # round ${firstRound}`}`,
    ...(again ? [`      ${again}`] : []),
    ...(forms ? [`      shortest steps so far: ${shortest}`] : []),
  ]
}
