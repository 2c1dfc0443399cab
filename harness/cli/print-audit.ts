import { basename } from 'node:path'
import chalk from 'chalk'
import { type Audit, describeDuty, summarizeAudit } from '../evidence/audit.ts'
import { getDay } from '../evidence/period.ts'
import { describeOrigin } from '../evidence/review-sections.ts'
import { describeAttempts } from '../evidence/row.ts'
import { print } from './print.ts'

/** Prints the table, and sets the exit code. */
export function printAudit(audit: Audit): void {
  const { policy, period } = audit
  const subject = [policy.organization, policy.system, `${period.since} to ${period.until}`]
  print(`Audit report: ${subject.filter(Boolean).join(', ')}`)
  for (const row of audit.rows) {
    const { title, demand, status, sentences, evidence } = row
    const duty =
      demand &&
      [demand.target, describeDuty(demand, evidence[0]), ...describeAttempts(row)].filter(Boolean)
    const origins = evidence.map(({ drill, scenario }) =>
      chalk.dim(`${getDay(drill)}  ${describeOrigin(scenario)}  ${basename(drill.run.folder)}`),
    )
    print(
      `${status === 'met' ? chalk.green('✓') : chalk.red('✗')} ${title}: ${status}${duty ? `  (${duty.join('; ')})` : ''}`,
      ...[...sentences, ...origins].map((line) => `    ${line}`),
    )
  }
  if (audit.otherScenarios.length > 0) print('', 'Your other scenarios, which prove no row:')
  for (const { drill, scenario, passed } of audit.otherScenarios) {
    print(
      `  ${scenario.plan.name}: ${scenario.entry.result} on ${getDay(drill)}  (${passed} runs passed)`,
    )
  }
  const { title, sentence } = summarizeAudit(audit)
  print('', `${title}. ${sentence}`.trimEnd())
  process.exitCode = audit.isMet ? 0 : 1
}
