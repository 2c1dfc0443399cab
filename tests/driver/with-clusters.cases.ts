import { test } from 'vitest'
import { minutes } from '../../harness/lib/time.ts'
import { ALL_CASES, ALL_SCENARIOS } from './all-cases.ts'
import { needsContainers } from './cases.ts'
import { BATCH_LIMIT_MINUTES, checkInBatch, runBatch, runCase } from './run-case.ts'
import { schedule } from './schedule.ts'

const { batches, alone, paired } = schedule(ALL_CASES.filter(needsContainers), ALL_SCENARIOS)

// Batches come first. They get most images, so that no build starves the cluster of another run.
for (const batch of batches) {
  let started: ReturnType<typeof runBatch> | undefined
  for (const run of batch) {
    // The first test of a batch runs the command for all tests that the filters have selected.
    test(run.id, { timeout: minutes(BATCH_LIMIT_MINUTES + 2) }, async ({ task }) => {
      const selected = task.file.tasks.filter(({ mode }) => mode === 'run').map(({ name }) => name)
      started ??= runBatch(batch.filter(({ id }) => selected.includes(id)))
      checkInBatch(run, await started)
    })
  }
}
for (const run of alone) test(run.id, () => runCase(run))
for (const run of paired) test.concurrent(run.id, () => runCase(run))
