import { expect, test } from 'vitest'
import { findCase } from '../driver/cases.ts'
import { runCase } from '../driver/run-case.ts'
import { useEngineProxy } from '../support/engine-proxy.ts'

test("a user's procedure fails because of its side effects, on an engine that answers late", async () => {
  const withheld = await useEngineProxy()
  await runCase(findCase('damage/audit-policy-key'))
  expect(withheld.ports).toBeGreaterThan(0)
  expect(withheld.connections).toBeGreaterThan(0)
})
