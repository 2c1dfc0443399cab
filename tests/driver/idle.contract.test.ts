import { readFileSync } from 'node:fs'
import { join, relative } from 'node:path'
import { test } from 'vitest'
import { loadProject } from '../../harness/project/project.ts'
import { readCatalogue } from '../../harness/run/catalogue.ts'
import { firstTargetOf } from '../../harness/run/needs.ts'
import { judgesApplications } from '../../harness/run/plan-applications.ts'
import { proceduresOf } from '../../harness/run/procedures.ts'
import { builtInPath, procedureNames } from '../../harness/runbook/built-in.ts'
import { CHECKOUT } from './cases.ts'
import { runInChangedCopy } from './checkout-copy.ts'

// ./drill test --only idle [PROCEDURE…] [SCENARIO…] [cheapest]
const wanted = process.env.DRILL_TEST_NAMES?.split(' ').filter(Boolean) ?? []
const { scenarios } = await readCatalogue([], loadProject(CHECKOUT))
const procedures = procedureNames()
// `audit-blocked` and `host-lost` are both. They stand for the procedure.
const named = Object.groupBy(wanted, (name) => {
  if (procedures.includes(name)) return 'procedures'
  if (scenarios.has(name)) return 'scenarios'
  if (name === 'cheapest') return name
  throw new Error(`"${name}" is no procedure, no scenario, and not "cheapest"`)
})

for (const procedure of named.procedures ?? procedures) {
  const users = [...scenarios]
    .filter(([, each]) => !each.isGameDay && procedure in proceduresOf(each))
    .filter(([, each]) => each.applications || !judgesApplications(each)) // the project has none
    .filter(([name]) => named.scenarios?.includes(name) ?? true)
    .toSorted(([a], [b]) => costOf(a) - costOf(b))
  for (const [scenario, each] of named.cheapest ? users.slice(0, 1) : users) {
    const target = firstTargetOf(each)
    test.concurrent(`${scenario} fails when ${procedure} does nothing`, async ({
      expect,
      skip,
    }) => {
      const file = relative(CHECKOUT, builtInPath(procedure, target.operator.platform) ?? '')
      const { verdict, printed } = await runInChangedCopy({
        scenario,
        on: target.name,
        product: each.product,
        files: new Map([[file, makeIdle(readFileSync(join(CHECKOUT, file), 'utf8'))]]),
        out: `idle/${procedure}/${scenario.replace(':', '-')}`,
      })
      const hasRun = verdict.timeline.steps.some((step) => step.procedure === procedure)
      skip(!hasRun && isRandom(scenario), 'the seed has chosen a disaster for other procedures')
      expect({ hasRun, result: verdict.result }, printed).toEqual({
        hasRun: true,
        result: 'failed',
      })
    })
  }
}

/** In milliseconds. A scenario that may not run the procedure comes last. */
function costOf(scenario: string): number {
  return (isRandom(scenario) ? undefined : scenarios.get(scenario)?.takesMs) ?? Number.MAX_VALUE
}

function isRandom(scenario: string): boolean {
  return scenario.startsWith('gameday:')
}

/** One step, `true`. It keeps the variables, because scenarios set them. */
function makeIdle(markdown: string): string {
  const [opening = ''] = markdown.split('\n## Procedure\n')
  const variables = opening.match(/^\w+=[\w./'-]+(?= |$)/gm) ?? []
  return `# Idle

## Before you start

\`\`\`sh
${[...variables, 'true'].join('\n')}
\`\`\`

## Procedure

1. Do nothing

   \`\`\`sh
   true
   \`\`\`
`
}
