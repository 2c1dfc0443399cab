import { join } from 'node:path'
import { expect, test } from 'vitest'
import { loadProject } from '../../project/project.ts'
import { explainTooLarge } from '../../sandbox/synthetic/capacity.ts'
import { TARGETS } from '../../sandbox/targets.ts'
import { readCatalogue, select } from './catalogue.ts'
import { findUnmetNeed } from './needs.ts'

const ROOT = join(import.meta.dirname, '../../..')
const project = loadProject(ROOT)
const { scenarios } = await readCatalogue([], project)

test.each(['nightly', 'weekly'] as const)(
  'each scenario with the label %s is in that suite on some target',
  async (suite) => {
    let neverRun = [...scenarios].filter(([, { suites }]) => suites?.includes(suite))
    for (const target of TARGETS) {
      const members = select(await readCatalogue([], project, target), { names: [], suite })
      neverRun = neverRun.filter(
        ([name, each]) => !members.includes(name) || findUnmetNeed(target, each),
      )
    }
    expect(neverRun.map(([name]) => name)).toEqual([])
  },
)

test('each scenario is in a suite beside smoke', () => {
  const unscheduled = [...scenarios]
    .filter(([, { suites = [] }]) => suites.every((suite) => suite === 'smoke'))
    .map(([name]) => name)
  expect(unscheduled).toEqual([])
})

test('only the large suite needs more than a runner with 8 GB has free', () => {
  const free = { memory: 6e9, disk: 10e9 }
  const tooLarge = [...scenarios.values()].filter(({ cluster = {} }) =>
    explainTooLarge(cluster, free),
  )
  expect(new Set(tooLarge.flatMap(({ suites }) => suites))).toEqual(new Set(['large']))
})
