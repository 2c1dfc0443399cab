import { test } from 'vitest'
import { ALL_CASES } from './all-cases.ts'
import { needsContainers } from './cases.ts'
import { runCase } from './run-case.ts'

// One case runs at a time. A second cluster would make the verdicts depend on the speed of the host.
for (const run of ALL_CASES.filter(needsContainers)) {
  test(run.id, () => runCase(run))
}
