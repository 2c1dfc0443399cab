/**
 * What a user runs first, on an engine that answers late or not at all. The case `scenarios` runs
 * the night behind the same proxy.
 */

import { join } from 'node:path'
import { expect, test } from 'vitest'
import { inNewFolder } from '../harness/cluster/snapshot/unpack.ts'
import { DRILL } from '../harness/drill/kind.ts'
import { ofType } from '../harness/verdict/record/find-events.ts'
import { readEventFile } from '../harness/verdict/record/read-record.ts'
import { findCase } from './driver/cases.ts'
import { runCase } from './driver/run-case.ts'
import { CHECKOUT } from './support/checkout.ts'
import { useEngineProxy } from './support/engine-proxy.ts'
import { WITH_PRIVATE_IMPORTS } from './support/package.ts'
import { runShell } from './support/run-shell.ts'

/** Runs a command in the example project, expects it to exit with 0, and returns its output. */
async function drill(args: string): Promise<string> {
  const options = { env: WITH_PRIVATE_IMPORTS }
  const { status, printed } = await runShell(`exec vault-drill ${args}`, CHECKOUT, options)
  expect(status, printed).toBe(0)
  return printed
}

test('doctor finds nothing wrong', async () => {
  const withheld = await useEngineProxy()
  const printed = await drill('doctor')
  expect(printed).toContain('ok   start a cluster, and reach it through published ports')
  expect(printed).toContain('ok   inject and heal out-of-memory')
  expect(withheld.ports).toBeGreaterThan(0)
})

test('the smoke suite passes', async () => {
  const withheld = await useEngineProxy()
  await inNewFolder((out) => drill(`run --out ${out}`))
  expect(withheld.ports).toBeGreaterThan(0)
  expect(withheld.exitCodes).toBeGreaterThan(0)
})

test('an application recovers from a snapshot restore', async () => {
  const withheld = await useEngineProxy()
  await runCase(findCase('logs-in-again/1'))
  expect(withheld.ports).toBeGreaterThan(0)
  expect(withheld.connections).toBeGreaterThan(0)
})

test('the next cluster starts while a scenario reads its data back', async () => {
  await useEngineProxy()
  const events = await inNewFolder(async (out) => {
    await drill(`run kms-outage:refused load-slo:small --limit p99=5s --out ${out}`)
    return readEventFile(join(out, 'latest/load-slo-small'), DRILL)
  })
  const [cluster] = ofType(events, 'cluster')
  expect(cluster?.at).toBeLessThan(cluster?.bootMs ?? 0)
})

test("out-of-memory passes without Docker's report", async () => {
  const withheld = await useEngineProxy()
  await inNewFolder((out) => drill(`run out-of-memory --out ${out}`))
  expect(withheld.oomEvents).toBeGreaterThan(0)
})
