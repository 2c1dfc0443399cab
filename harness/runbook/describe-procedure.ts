import chalk from 'chalk'
import { maskSecrets } from '../lib/secret.ts'
import type { Procedure, Step } from './procedure.ts'

/** The lines of a step for a terminal: number, title, hosts, and its commands as they run. */
export function describeStep(step: Step, { secrets }: Procedure): readonly string[] {
  const { number, title, line, text, blocks, expected } = step
  const body = blocks.length > 0 ? blocks.join('\n') : text
  const lines = [
    ...maskSecrets(body, secrets).split('\n'),
    ...(expected === undefined ? [] : [`Expected: ${expected}`]),
  ]
  return [
    `${chalk.cyan(`${number}. ${title}`)}${noteOn(step)}  ${chalk.dim(`line ${line}`)}`,
    ...lines.filter((each) => each.trim() !== '').map((each) => `   ${each}`),
  ]
}

function noteOn({ blocks, host, minutes }: Step): string {
  if (blocks.length === 0) return minutes ? ` (manual step, ${minutes} min)` : ' (manual step)'
  if (host === 'down') return ' (on each node that is down)'
  return host ? ` (on ${host})` : ''
}
