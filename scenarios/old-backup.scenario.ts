import {
  type Cluster,
  type Drill,
  type Fault,
  hostDestroyed,
  incident,
  rpo,
  rto,
  runbook,
  type ScenarioOptions,
  scenario,
  step,
} from 'vault-drill'
import { AUDIT_TOOLS, shipAuditLogs } from './support/audit-logs.ts'
import { CHANGES, type Change, find, LEASE_MS, run } from './support/changes-after-backup.ts'

async function findProblems(drill: Drill, kinds: readonly Change[]): Promise<readonly string[]> {
  const found = await Promise.all(kinds.map((kind) => find(drill, kind)))
  return kinds.flatMap(({ what }, i) => (found[i] === undefined ? [] : `${what}: ${found[i]}`))
}

async function setUp(drill: Drill, kinds: readonly Change[]): Promise<void> {
  await shipAuditLogs(drill)
  for (const kind of kinds) await run(drill, kind.setUp)
}

async function makeChanges(drill: Drill, kinds: readonly Change[]): Promise<void> {
  const savedMs = Date.now()
  for (const { change } of kinds) await run(drill, change)
  const untilExpired = savedMs + LEASE_MS + 2000 - Date.now()
  await drill.wait(`${Math.max(1, untilExpired)}ms`, 'the leases of the backup expire')
  await drill.check('what is wrong before the disaster', [], () => findProblems(drill, kinds))
}

/** Reports what the restore has done outside of Vault, and repeats the changes. */
async function followUp(drill: Drill, procedure: string, kinds: readonly Change[]): Promise<void> {
  const restoredMs = Date.now()
  for (const kind of kinds) {
    if (kind.row) drill.cameBack({ what: kind.what, ...kind.row, found: await find(drill, kind) })
  }
  const surviving = kinds.filter(({ survives }) => survives)
  await drill.check('what must survive a restore, and did not', [], () =>
    findProblems(drill, surviving),
  )

  await drill.runProcedure('after-restore')
  await checkNamedChanges(drill, kinds)
  const fixed = kinds.filter(({ isFixed }) => isFixed)
  await drill.check('what is wrong after the procedure after-restore', [], () =>
    findProblems(drill, fixed),
  )

  await drill.wait(
    `${Math.max(1, restoredMs + 120_000 - Date.now())}ms`,
    'Vault has time to revoke expired leases',
  )
  await drill.check('what is wrong 2 min after the restore', [], () =>
    findProblems(drill, surviving),
  )
  if (procedure === 'region-failover') {
    await checkCredentials(drill, drill.cluster.need('regions').second(), 'second')
    await drill.runProcedure('region-failback')
    await drill.check('what is broken in the first region', [], () =>
      findProblems(drill, surviving),
    )
  }
  await checkCredentials(drill, drill.cluster, 'first')
}

/** Checks that the output of after-restore names each change, and nothing that did not change. */
async function checkNamedChanges(drill: Drill, kinds: readonly Change[]): Promise<void> {
  if (drill.findProcedure('after-restore').isFreeForm) {
    return drill.note('not checked: whether your after-restore names each change')
  }
  // Only a procedure that compares Vault with a database writes `differences`.
  const printed = await run(
    drill,
    'cd ../after-restore; cat revocations changes; [ ! -e differences ] || cat differences',
  )
  const [unnamed, invented]: [string[], string[]] = [[], []]
  for (const { what, named } of kinds) {
    if (named === undefined) continue
    const [changed, unchanged] = [await run(drill, named), await run(drill, `it=$other; ${named}`)]
    if (!printed.includes(changed)) unnamed.push(what)
    if (unchanged !== changed && printed.includes(unchanged)) invented.push(what)
  }
  await drill.check('changes that after-restore does not name', [], async () => unnamed)
  await drill.check('changes that it names, and that were not made', [], async () => invented)
}

const checkCredentials = (drill: Drill, cluster: Cluster, region: string) =>
  drill.check(`Vault in the ${region} region issues new database credentials`, true, async () => {
    const login = cluster.vault('balancer').call<object>('GET', 'database/creds/app')
    return 'lease_id' in (await login)
  })

/** Defines a scenario that makes changes after a backup, and then restores that backup. */
export const restored = (
  title: string,
  procedure: string,
  fault: Fault,
  kinds: readonly Change[],
  rest: ScenarioOptions = {},
) =>
  scenario(title, {
    objectives: [rto(), rpo()],
    steps: [
      step('objects are created', (drill) => setUp(drill, kinds)),
      runbook('backup'),
      step('the objects are changed', (drill) => makeChanges(drill, kinds)),
      incident(fault, {
        repair: [runbook(procedure), step('clients are served', ({ served }) => served())],
      }),
      step('the changes are repeated', (drill) => followUp(drill, procedure, kinds), {
        uses: [
          runbook('after-restore'),
          ...(procedure === 'region-failover' ? [runbook('region-failback')] : []),
        ],
      }),
    ],
    ...rest,
    cluster: { database: true, tools: AUDIT_TOOLS, ...rest.cluster },
  })

export default {
  'nodes-lost': restored(
    'All nodes are restored from an outdated snapshot',
    'restore-cluster',
    hostDestroyed('all'),
    CHANGES,
    { suites: ['weekly'] },
  ),
}
