import { join } from 'node:path'
import { expect, test } from 'vitest'
import { readCatalogue } from '../../harness/drill/plan/catalogue.ts'
import { planObjectives } from '../../harness/drill/plan/plan-objectives.ts'
import { resolveSystem } from '../../harness/drill/plan/system.ts'
import { loadProject, type Project } from '../../harness/project/project.ts'
import { TARGETS } from '../../harness/sandbox/targets.ts'
import { TEST_PROJECT } from './project.ts'

const example = loadProject(join(import.meta.dirname, '../..'))
const ofExample = await readCatalogue([], example)

test('the scenarios of this folder can be read, and are in no suite', async () => {
  const { scenarios, broken } = await readCatalogue([], TEST_PROJECT)
  expect(broken).toEqual([])
  const own = [...scenarios].filter(([name]) => !ofExample.scenarios.has(name))
  expect(own).not.toEqual([])
  expect(own.filter(([, { suites = [] }]) => suites.length > 0).map(([name]) => name)).toEqual([])
})

test.each(TARGETS)('on $name, this project has the limits of the example project', (target) => {
  const objectivesIn = ({ objectives, backups }: Project) => {
    const system = resolveSystem(example, { on: target.name })
    const there = { ...system, project: { ...system.project, objectives, backups } }
    return [...ofExample.scenarios].map(([name, scenario]) => {
      return { name, objectives: planObjectives(name, scenario, there) }
    })
  }
  expect(objectivesIn(TEST_PROJECT)).toEqual(objectivesIn(example))
})
