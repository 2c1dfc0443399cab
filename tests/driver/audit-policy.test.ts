/** The example project's quarter can be green. */

import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { CI_FILES } from '../../harness/cli/ci/write-job.ts'
import { PLANNERS } from '../../harness/cli/planners.ts'
import { describeDuty } from '../../harness/evidence/audit.ts'
import { readPolicy } from '../../harness/evidence/policy.ts'
import { getTarget } from '../../harness/evidence/proofs.ts'
import { loadProject } from '../../harness/project/project.ts'
import { callDrill } from '../support/call-drill.ts'
import { CHECKOUT } from '../support/checkout.ts'

const { demands } = await readPolicy(loadProject(CHECKOUT), PLANNERS)

/** Lists what the commands of the workflow plan on a Sunday, such as `full-restore docker`. */
async function listScheduled(): Promise<readonly string[]> {
  const workflow = readFileSync(join(CHECKOUT, CI_FILES.github), 'utf8')
  const onSunday = workflow.replaceAll(/\$\{\{ \S+ == '17 3 \* \* 0' && '(.*?)' .*?\}\}/g, '$1')
  const scheduled = []
  for (const [, names = '', on = ''] of onSunday.matchAll(
    /run: vault-drill run (.*) --on (\w+)/g,
  )) {
    const options = ['--on', on, '--project', CHECKOUT, '--dry-run']
    const { status, stdout, stderr } = await callDrill(['run', ...names.split(' '), ...options])
    expect(status, stderr).toBe(0)
    scheduled.push(...[...stdout.matchAll(/^(\S+) {2}\S/gm)].map(([, name]) => `${name} ${on}`))
  }
  return scheduled
}

test('the workflow leaves open only the rows of real clusters and backups', async () => {
  const scheduled = await listScheduled()
  const open = demands.filter(({ proofs }) =>
    proofs.every((each) => !scheduled.includes(`${each.name} ${getTarget(each)?.toLowerCase()}`)),
  )
  expect(open.map((each) => describeDuty(each))).toEqual([
    'watch:restore on production, every quarter',
    'snapshot-test, every week',
    'watch:restore on staging, every month',
  ])
}, 60_000)

test('the policy has no more rows than fit on two printed pages', () => {
  expect(demands.length).toBeLessThanOrEqual(15)
})
