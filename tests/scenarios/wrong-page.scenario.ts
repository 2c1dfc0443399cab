/**
 * An operator runs the wrong page on a healthy cluster. Each page must stop at its premise, or do no
 * harm: no server stops, no request fails, and nothing is removed or changed.
 */

import { noLostWrites, noOutage, runbook, StepFailed, scenario, step } from 'vault-drill'
import { readInventory } from '../../harness/drill/checks/side-effects/inventory.ts'
import { READABLE_WITHIN_MS } from '../../harness/drill/checks/side-effects/side-effects.decide.ts'
import { findChanges } from '../../harness/drill/checks/store/differences.decide.ts'
import { type InternalDrill, withInternals } from '../../harness/drill/session/drill-api.ts'
import { HOME } from '../../harness/lib/files.ts'
import { NotYet, until } from '../../harness/lib/until.ts'
import { type RunbookSite, renderRunbook } from '../../harness/runbook/built-in.ts'
import { describeSite } from '../../harness/runbook/prepare-host.ts'
import type { Procedure } from '../../harness/runbook/procedure.ts'
import { Part } from '../../harness/verdict/record/changes.ts'
import { listIncidentPages, MEANT_TO_CHANGE, PREMISES } from './support/incident-pages.ts'

const SECRET = 'tenants/drill/key'
const QUOTA = 'generous'

const tryPages = (listPages: (site: RunbookSite) => readonly string[]) => ({
  objectives: [noOutage(), noLostWrites()],
  timeout: '20min' as const,
  steps: [
    step('the cluster has a secret and a quota', async ({ vault }) => {
      await vault.write(`secret/data/${SECRET}`, { data: { a: 'b' } })
      await vault.write(`sys/quotas/rate-limit/${QUOTA}`, { path: 'secret/', rate: 100_000 })
    }),
    runbook('backup'),
    step(
      'the operator runs each page',
      withInternals(async (drill) => {
        drill.cluster.isReusable = false
        for (const page of listPages(describeSite(drill.cluster))) await tryPage(drill, page)
      }),
    ),
  ],
})

export default {
  hosts: scenario('No page for an incident harms a healthy cluster', {
    ...tryPages(listIncidentPages),
    cluster: { secondRegion: true },
  }),
  pods: scenario('No page for an incident harms a healthy cluster in Kubernetes', {
    ...tryPages(listIncidentPages),
    requires: ['pods'],
  }),
  transit: scenario('No page for a transit seal harms a healthy cluster', {
    ...tryPages((site) => {
      const withKms = renderRunbook({ ...site, seal: 'awskms' })
      return listIncidentPages(site).filter((page) => !withKms.has(`${page}.md`))
    }),
    cluster: { seal: 'transit' },
  }),
}

async function tryPage(drill: InternalDrill, page: string): Promise<void> {
  const procedure = drill.findProcedure(page)
  const values = await fillInputs(drill, procedure)
  if (page === 'renew-certificate') await bringCertificate(drill)
  const lastStep = findDecision(procedure)
  const before = await observe(drill)
  // Unlike `runProcedure`, this checks no postcondition: the page has no job to do.
  const operator = await drill.operator()
  const ending = await operator.run(page, { values, lastStep }).then(
    () => (lastStep ? 'it waits for its decision' : 'it runs to its end'),
    (error) => (error instanceof StepFailed ? error.message : Promise.reject(error)),
  )
  drill.note(`${page}: ${ending}`)
  const harm = listHarm(before, await observe(drill))
  await drill.check({ id: 'no-harm', title: `harm by ${page}` }, [], () => harm)
  // A page that stops for another reason, such as a wrong input, has proven nothing.
  const wanted = PREMISES[page] ?? (lastStep ? 'it waits for its decision' : 'it runs to its end')
  await drill.check({ id: 'premise', title: `the end of ${page}` }, wanted, () =>
    ending.includes(wanted) ? wanted : ending,
  )
  for (const [node, health] of await drill.cluster.healths()) {
    if (health === undefined) await drill.restart(node) // The next page needs a healthy cluster.
  }
}

/** Returns the number of the manual step at which the operator refuses a page that changes the cluster. */
function findDecision({ name, steps }: Procedure): number | undefined {
  const title = MEANT_TO_CHANGE[name]
  if (title === undefined) return undefined
  const decision = steps.find((each) => each.title.startsWith(title) && each.blocks.length === 0)
  if (decision === undefined) throw new Error(`${name}.md has no manual step "${title}"`)
  return decision.number
}

/** Gives each input of a page the valid value with which the page gets furthest. */
async function fillInputs(drill: InternalDrill, { name, before }: Procedure) {
  const { cluster } = drill
  const leader = await cluster.waitForLeader()
  const standbys = await cluster.standbys()
  const known: Readonly<Record<string, string | undefined>> = {
    backup: (await drill.backups()).at(-1)?.path,
    bad_since: new Date(cluster.now()).toISOString(),
    gone: (name === 'recover-quorum' ? standbys : cluster.nodes).join(' '),
    mounts: 'kubernetes/',
    node: name === 'replace-node' ? standbys[0] : leader,
    path: SECRET,
    quota: QUOTA,
    real: leader,
    under: SECRET,
  }
  const inputs = [...before.join('\n').matchAll(/^(\w+)=(?!\$)(''$)?/gm)]
  return Object.fromEntries(
    inputs.flatMap(([, input = '', isEmpty]) => {
      const value = known[input]
      if (isEmpty && !value) throw new Error(`add the input "${input}" of ${name}.md to this test`)
      return value ? [[input, value]] : []
    }),
  )
}

/** Does the manual step of `renew-certificate`, so that the page does not stop for lack of the files. */
async function bringCertificate({ cluster }: InternalDrill): Promise<void> {
  const folder = `${HOME}/runbook/work/renew-certificate`
  const files = await cluster.need('certificates').issue(await cluster.waitForLeader(), folder)
  await (await cluster.operator()).put(files)
}

/** Reads the servers, the token of the operator, and all that Vault and AWS store. */
async function observe({ cluster, signal }: InternalDrill) {
  const servers: Record<string, unknown> = {}
  for (const node of cluster.nodes) {
    const state = await cluster.server(node).state()
    servers[node] = state?.running && state.startedAt
  }
  const readAll = async () => {
    const reading = await readInventory(cluster)
    const [why] = Object.values(reading.unread)
    if (why !== undefined) throw new NotYet(why)
    return reading
  }
  const wait = { withinMs: READABLE_WITHIN_MS, signal }
  const { items } = await until('the inventory is read', readAll, wait)
  const host = await cluster.operator()
  const others = {
    ...servers,
    'the leader': await cluster.waitForLeader(),
    'the on-call token': await host.script('sha256sum ~/.vault-token'),
  }
  return { items, others }
}

type Observed = Awaited<ReturnType<typeof observe>>

/** Lists all differences, except for what a page has added. */
function listHarm(before: Observed, after: Observed): readonly string[] {
  const changes = Part.options.flatMap((part) => {
    const read = ({ items }: Observed) => items[part] ?? {}
    return findChanges(part, [read(before)], read(after)).filter(({ verb }) => verb !== 'adds')
  })
  const others = Object.entries(before.others).filter(
    ([name, value]) => value !== (after.others as Record<string, unknown>)[name],
  )
  return [
    ...changes.map(({ verb, part, name }) => `${verb} ${part} ${name}`),
    ...others.map(([name]) => `changes ${name}`),
  ]
}
