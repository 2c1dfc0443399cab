/** The built-in runbook is rendered for each platform and seal. Every version must run in a case. */

import { expect, test } from 'vitest'
import { PLATFORMS } from '../../harness/cluster/target.ts'
import { collectProcedures } from '../../harness/drill/plan/procedures.ts'
import { namePage, type RunbookSite, renderRunbook } from '../../harness/runbook/built-in.ts'
import { Seal } from '../../harness/spec/cluster-options.ts'
import { ALL_CASES, ALL_SCENARIOS } from './all-cases.ts'

/** The sandbox cannot inject their faults into Kubernetes. docs/guides/kubernetes.md says so. */
const NEVER_IN_KUBERNETES = ['raise-trailing-logs.md', 'standby-behind.md', 'two-clusters.md']

const SITES = PLATFORMS.flatMap((platform) => Seal.options.map((seal) => ({ platform, seal })))
const RUNBOOKS = new Map(SITES.map((site) => [nameSite(site), renderRunbook(site)]))

function nameSite({ platform, seal }: RunbookSite): string {
  return `${platform} with ${seal}`
}

/** Returns the commands of a page's steps, which identify its version. */
function readCommands(site: RunbookSite, page: string): string | undefined {
  const text = RUNBOOKS.get(nameSite(site))?.get(page)
  const steps = text?.split('\n## Procedure\n')[1]?.split('\n## ')[0]
  return steps && `${page}\n${steps.match(/```sh.*?```/gs)?.join('\n')}`
}

/** Returns the versions of the procedures that a command of a case runs. */
function listVersions(command: string) {
  const platform = command.includes('--on kubernetes') ? 'kubernetes' : 'systemd'
  const projectSeal = command.includes('projects/key-shares') ? 'shamir' : 'awskms'
  return command.split(' ').flatMap((word) => {
    const scenario = ALL_SCENARIOS.get(word)
    if (scenario === undefined) return []
    const site = { platform, seal: scenario.cluster?.seal ?? projectSeal } as const
    return Object.keys(collectProcedures(scenario)).map((name) =>
      readCommands(site, namePage(name)),
    )
  })
}

test('each version of a procedure runs in a case that passes', () => {
  const passing = ALL_CASES.filter(({ result }) => result === 'passed')
    .filter(({ folder, files }) => folder === 'sites' || files === 'checkout')
    .filter(({ edits }) => !edits.some(([file]) => file.startsWith('runbook/')))
  const tested = new Set(passing.flatMap(({ command }) => listVersions(command)))
  const untested = SITES.flatMap((site) =>
    [...(RUNBOOKS.get(nameSite(site))?.keys() ?? [])]
      .filter((page) => site.platform !== 'kubernetes' || !NEVER_IN_KUBERNETES.includes(page))
      .filter((page) => {
        const commands = readCommands(site, page)
        return commands !== undefined && !tested.has(commands)
      })
      .map((page) => `${page} on ${nameSite(site)}`),
  )
  expect(untested).toEqual([])
})
