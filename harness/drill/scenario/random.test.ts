import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { inNewFolder } from '../../cluster/snapshot/unpack.ts'
import { readCatalogue } from '../plan/catalogue.ts'
import { resolvePlan } from '../plan/resolve-plan.ts'
import { generateRounds } from './random.ts'
import type { Scenario } from './scenario.ts'

test('the rounds depend only on the seed', () => {
  expect(generateRounds('a', 5)).toBe(generateRounds('a', 5))
  expect(generateRounds('b', 5)).not.toBe(generateRounds('a', 5))
})

test('the plan accepts every round', () =>
  inNewFolder(async (folder) => {
    const file = join(folder, 'random.scenario.ts')
    writeFileSync(file, generateRounds('a', 50))
    const { scenarios, userScenarios } = await readCatalogue([file])
    expect(userScenarios).toHaveLength(50)
    for (const name of userScenarios) {
      const variant = { name, product: 'vault', version: '2.0.1', seed: '' } as const
      expect(resolvePlan(scenarios.get(name) as Scenario, variant).steps).toHaveLength(3)
    }
  }))
