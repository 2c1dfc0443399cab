import { z } from 'zod'
import { list } from '../../verdict/record/files.ts'

const Problem = z.object({
  title: z.string(),
  about: z.enum(['failed', 'known', 'unclear']),
  times: z.number(),
  firstRound: z.number(),
  /** The folder of the run with the first one. */
  run: z.string(),
  /**
   * Step lists that reproduce a new failure, the shortest first. Missing once it is shrunk.
   */
  forms: z.array(list(z.string())).optional(),
  /** Fewer steps that did not lead to it. The next call does not try them again. */
  tooFew: z.array(z.string()).optional(),
  /** The command that shows the failure again. */
  command: z.string().optional(),
  /** Whether it was reproduced. */
  again: z.string().optional(),
})
export type Problem = z.infer<typeof Problem>

/** What was seen so far. It is saved with the rounds, so that the next call continues from there. */
export const Summary = z.object({
  /** The last round that was drawn. */
  drawn: z.number(),
  /** How many came to their end. */
  rounds: z.number(),
  passed: z.number(),
  /** Numbers the files in which a failure is tried again. */
  attempts: z.number(),
  /** Failures, doubts, and procedures that stopped, by the `key` of their finding. */
  problems: z.record(z.string(), Problem),
})
export type Summary = z.infer<typeof Summary>

const HEADINGS = {
  failed: 'Failures',
  known: 'Bugs that docs/bugs.md describes',
  unclear: 'Inconclusive, or procedures that stopped',
}

/** The text of `summary.txt`. */
export const describeAll = ({ rounds, passed, problems }: Summary): string =>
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
