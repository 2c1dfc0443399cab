import { existsSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { CHECKOUT } from '../../../../tests/support/checkout.ts'
import {
  listBuiltInNames,
  listProcedureNames,
  namePage,
  RUNBOOK,
} from '../../../runbook/built-in.ts'
import { PROCEDURES } from '../../../runbook/procedure-table.ts'
import { covers } from '../../../verdict/record/changes.ts'
import { listConditions } from './table.ts'

test('each page of the runbook has a row, and each row has a page and a condition', () => {
  const pages = readdirSync(RUNBOOK).filter((file) => /^[a-z-]+\.md$/.test(file))
  expect(new Set(listBuiltInNames().map(namePage))).toEqual(new Set(pages))
  expect(listProcedureNames().filter((name) => listConditions(name).length === 0)).toEqual([])
})

test.each([
  ['policies', 'default-ceiling', true],
  ['policies', 'admin', false],
  ['secrets-engines', 'scratch/', false],
] as const)('an upgrade that adds to %s the item %s is meant to: %s', (part, name, isMeant) => {
  const rules = PROCEDURES.get('upgrade')?.changes ?? []
  expect(rules.some((rule) => covers(rule, { verb: 'adds', part, name }))).toBe(isMeant)
})

test('docs/reference/postconditions.md is up to date (vitest --update writes it)', async () => {
  const describe = (procedure: string) =>
    listConditions(procedure)
      .map(({ id, title }) => `${title} (\`${id}\`)`)
      .join('; ')
  // docs/runbook has the pages for systemd and AWS KMS. The others exist only as templates.
  const link = (name: string) => {
    if (!listBuiltInNames().includes(name)) return `your ${name}`
    const page = `runbook/${namePage(name)}`
    return existsSync(join(CHECKOUT, 'docs', page)) ? `[${name}](../${page})` : name
  }
  const rows = [...Map.groupBy(listProcedureNames().toSorted(), describe)].map(
    ([conditions, procedures]) =>
      `| ${procedures.map((name) => link(name)).join(', ')} | ${conditions} |`,
  )
  await expect(`# Postconditions

<!-- Generated from harness/runbook/procedure-table.ts. -->

A procedure can end without an error and still not do its job. After each procedure in this table, vault-drill therefore checks the state of the cluster and of AWS. These checks are called postconditions. They run in scenarios and in \`runbook run\`.

If your own procedure has a name from the table, it gets the same postconditions. If a postcondition is not met, the scenario fails. In \`verdict.json\`, the ID of each postcondition begins with \`postcondition:\`.

A node is healthy if autopilot says so, and if it applies the leader's last Raft entry within 2 s. A node that keeps falling behind and receiving Raft snapshots is not healthy.

| Procedure | What must be true afterwards |
|---|---|
${rows.join('\n')}

- A procedure that fails or is interrupted is not checked. If the procedure runs again, vault-drill compares the result with the state before the first attempt.
- After a repair, the checks run in the background. They add nothing to a recovery time.
- A repair must also remove the injected fault. For example, deleted secrets must have their old values.
- Your \`backup\` procedure must store the snapshot under the prefix of \`backups.location\`. The built-in procedure ignores the prefix.
- A backup may be compressed or in an archive. The scenario \`runbook:backup\` also restores the backup into an isolated server.
- A backup that only your team can decrypt cannot be checked, and the verdict says so. The run is INCONCLUSIVE, unless another procedure follows, such as the restore.
- \`damage-noticed\` runs the procedure twice more: with a damaged backup, and with the intact backup.
- \`backups-continue\` applies if an earlier procedure has created a CronJob. The check starts each CronJob in each namespace once, and compares the schedules with the earlier schedules.

## What is not checked

- \`after-restore\`: only tokens that were revoked by accessor or by themselves are checked. Secret IDs, certificates, leases and the other changes since the snapshot are not checked.
- \`rolling-restart\`: the quorum is not watched while an interrupted procedure runs again.
- \`rotate-recovery-keys\`: new shares are tried only if they are in the secret \`vault-recovery-keys\` of Secrets Manager. Otherwise the run is INCONCLUSIVE.
`).toMatchFileSnapshot('../../../../docs/reference/postconditions.md')
})
