import chalk from 'chalk'
import { maskSecrets } from '../lib/secret.ts'
import { citeLines, labelStep } from '../lib/step-title.ts'
import { formatMs, minutes } from '../lib/time.ts'
import { type Procedure, type ProcedureStep, shortenPath } from './procedure.ts'

/** Formats a step for the terminal: its title, hosts, place and the commands that will run. */
export function describeStep(step: ProcedureStep, procedure: Procedure): readonly string[] {
  const { origin, path, secrets } = procedure
  const { line, text, blocks, expected } = step
  const place = origin === 'user' ? citeLines(shortenPath(path), [line]) : `line ${line}`
  const body = blocks.length > 0 ? blocks.join('\n') : text
  const lines = [
    ...maskSecrets(body, secrets).split('\n'),
    ...(expected === undefined ? [] : [`Expected: ${expected}`]),
  ]
  return [
    `${chalk.cyan(labelStep(step, procedure))}${formatStepNote(step)}  ${chalk.dim(place)}`,
    ...lines.filter((each) => each.trim() !== '').map((each) => `   ${each}`),
  ]
}

/** Returns the suffix of a step's title: ` (manual step, 2 min)`, ` (on vault-1, as root)`. */
export function formatStepNote({
  blocks,
  host,
  user,
  actions,
  minutes: count,
  isAfterRecovery,
}: ProcedureStep): string {
  const duration = count === undefined ? 'no duration' : formatMs(minutes(count))
  if (blocks.length === 0)
    return ` (manual step, ${duration}${isAfterRecovery ? ', after the recovery' : ''})`
  const nodes = host === 'down' ? 'each node that is down' : host
  const notes = [
    actions && `not tested, built-in: ${actions.join(' ')}`,
    nodes && `on ${nodes}`,
    user && `as ${user}`,
  ].filter(Boolean)
  return notes.length === 0 ? '' : ` (${notes.join(', ')})`
}
