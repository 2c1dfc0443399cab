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

test('docs/postconditions.md is up to date (vitest --update writes it)', async () => {
  const describe = (procedure: string) =>
    listConditions(procedure)
      .map(({ id, title }) => `${title} (\`${id}\`)`)
      .join('; ')
  // docs/runbook has the pages for systemd and AWS KMS. The others exist only as templates.
  const link = (name: string) => {
    if (!listBuiltInNames().includes(name)) return `your ${name}`
    const page = `runbook/${namePage(name)}`
    return `[${name}](${existsSync(join(CHECKOUT, 'docs', page)) ? page : `../${page}`})`
  }
  const rows = [...Map.groupBy(listProcedureNames().toSorted(), describe)].map(
    ([conditions, procedures]) =>
      `| ${procedures.map((name) => link(name)).join(', ')} | ${conditions} |`,
  )
  await expect(`# Postconditions

<!-- Generated from harness/runbook/procedure-table.ts. -->

A procedure that reaches its end must have done its job. vault-drill checks this in scenarios and in \`runbook run\`. It looks at the cluster and at AWS, not at the commands. So each row also applies to your procedure of that name. A missed condition ends the scenario as FAILED. In a verdict, its ID begins with \`postcondition:\`.

A node is healthy if autopilot says so, and if it applies the leader's last Raft entry within 2 s. A node that gets one snapshot after the other does not.

| procedure | afterwards |
|---|---|
${rows.join('\n')}

- A procedure that fails or is interrupted is not checked. Its next attempt is compared with the state before the first.
- After a repair, the checks run in the background. They add nothing to a recovery time.
- The injected fault must be gone too. Deleted secrets must have their old values.
- Your \`backup\` must store below the prefix of \`backups.location\`. The built-in one ignores the prefix.
- A backup may be compressed or in an archive. \`runbook:backup\` also restores it into an isolated server.
- A backup that only your team can decrypt cannot be checked, and the verdict says so. The run is INCONCLUSIVE, unless another procedure follows, such as the restore.
- \`damage-noticed\` runs the procedure twice more: with a damaged backup, and with the intact one.
- \`backups-continue\` runs each CronJob of all namespaces once, if an earlier procedure had left one. It compares the schedules, and does not wait for them.

## What is not checked

- \`after-restore\`: only tokens that were revoked by accessor or by themselves are checked. Secret IDs, certificates, leases and the other changes since the snapshot are not.
- \`rolling-restart\`: the quorum is not watched while an interrupted procedure runs again.
- \`rotate-recovery-keys\`: new shares are tried only if they are in the secret \`vault-recovery-keys\` of Secrets Manager. Otherwise the run is INCONCLUSIVE.
`).toMatchFileSnapshot('../../../../docs/postconditions.md')
})
