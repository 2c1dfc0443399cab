import {
  type Drill,
  type Fault,
  hostDestroyed,
  minutes,
  rpo,
  rto,
  type Scenario,
  scenario,
  seconds,
} from 'vault-drill'
import { FIRST_REGION, nameRegion } from '../harness/cluster/regions.ts'
import { AUDIT_TOOLS, shipAuditLogs } from './support/audit-logs.ts'
import { CHANGES, type Change, find, LEASE_MS, run } from './support/changes-after-backup.ts'

/** Changes things after the backup, restores it, and fixes what the restore has reverted. */
async function restoreOldBackup(
  drill: Drill,
  procedure: string,
  fault: Fault,
  kinds: readonly Change[],
): Promise<void> {
  const problemsOf = async (some: readonly Change[]) => {
    const found = await Promise.all(some.map((kind) => find(drill, kind)))
    return some.flatMap(({ what }, i) => (found[i] === undefined ? [] : `${what}: ${found[i]}`))
  }
  await drill.operator()
  await shipAuditLogs(drill)
  for (const { setUp } of kinds) await run(drill, setUp)
  await drill.runProcedure('backup')
  const savedMs = Date.now()
  for (const { change } of kinds) await run(drill, change)
  const untilExpired = Math.max(0, savedMs + LEASE_MS + seconds(2) - Date.now())
  await drill.wait('the leases of the backup expire', untilExpired)
  await drill.check('what is wrong before the disaster', [], () => problemsOf(kinds))

  await drill.inject(fault)
  await drill.runProcedure(procedure)
  await drill.checkRepairs()
  const restoredMs = Date.now()
  await drill.served()
  for (const kind of kinds) {
    const { what, planted, advice } = kind
    drill.cameBack({ what, planted, found: await find(drill, kind), advice })
  }
  const surviving = kinds.filter(({ survives }) => survives)
  await drill.check('what must survive a restore, and did not', [], () => problemsOf(surviving))

  await drill.runProcedure('after-restore')
  await checkNamedChanges(drill, kinds)
  const fixed = kinds.filter(({ isFixed }) => isFixed)
  await drill.check('what is wrong after the procedure after-restore', [], () => problemsOf(fixed))

  // Heal before the wait, because a region that comes back has expired leases too.
  await drill.heal()
  await drill.wait('Vault has time to revoke expired leases', restoredMs + minutes(2) - Date.now())
  await drill.check('what is wrong 2 min after the restore', [], () => problemsOf(surviving))
  if (procedure === 'region-failover') {
    await checkCredentials(drill, drill.cluster.need('regions').second())
    await drill.runProcedure('region-failback')
    await drill.check('what is broken in the first region', [], () => problemsOf(surviving))
  }
  await checkCredentials(drill, drill.cluster)
  await drill.runProcedure('revoke-orphaned-credentials')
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

const checkCredentials = (drill: Drill, cluster: Drill['cluster']) =>
  drill.check(
    `Vault in ${nameRegion(cluster.can.regions?.own ?? FIRST_REGION, cluster.names)} issues new database credentials`,
    true,
    async () => {
      const login = cluster.vault('balancer').call<object>('GET', 'database/creds/app')
      return 'lease_id' in (await login)
    },
  )

/** Defines a scenario that makes changes after a backup, and then restores that backup. */
export const restored = (
  title: string,
  procedure: string,
  fault: Fault,
  kinds: readonly Change[],
  rest: Partial<Scenario> = {},
) =>
  scenario(title, {
    requires: [...(fault.kind.needs ?? []), 'oneNodeOrMore'],
    destroysHosts: fault.kind.name === 'host-destroyed',
    procedures: {
      ...{ backup: {}, [procedure]: {}, 'after-restore': {}, 'revoke-orphaned-credentials': {} },
      ...(procedure === 'region-failover' && { 'region-failback': {} }),
    },
    objectives: [rto(), rpo()],
    deadlineMs: minutes(9),
    body: (drill) => restoreOldBackup(drill, procedure, fault, kinds),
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
