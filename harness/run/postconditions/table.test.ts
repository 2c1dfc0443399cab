import { expect, test } from 'vitest'
import { procedureNames } from '../../runbook/built-in.ts'
import { conditionsOf, POSTCONDITIONS } from './table.ts'

test('each procedure of the runbook has a row with a condition, and no other name has one', () => {
  const rows = Object.keys(POSTCONDITIONS).filter((name) => conditionsOf(name).length > 0)
  expect(rows.toSorted()).toEqual(procedureNames().toSorted())
})

test('docs/postconditions.md is up to date (vitest --update writes it)', async () => {
  const describe = (procedure: string) =>
    conditionsOf(procedure)
      .map(({ id, title }) => `${title} (\`${id}\`)`)
      .join('; ')
  const rows = [...Map.groupBy(procedureNames().toSorted(), describe)].map(
    ([conditions, procedures]) =>
      `| ${procedures.map((name) => `[${name}](../runbook/${name}.md)`).join(', ')} | ${conditions} |`,
  )
  await expect(`# Postconditions

A procedure that reaches its end must have done its job. vault-drill checks this in scenarios, in \`explore\` and in \`runbook run\`. It looks at the cluster and at AWS, not at the commands. So each row also applies to your procedure of that name. A missed condition ends the scenario as FAILED. In a verdict, its ID begins with \`postcondition:\`.

| procedure | afterwards |
|---|---|
${rows.join('\n')}

- A procedure that fails or is interrupted is not checked. Its next attempt is compared with the state before the first.
- After a repair, the checks run in the background. They add nothing to a recovery time.
- The injected fault must be gone too. Deleted secrets must have their old values.
- A backup may be compressed or in an archive. \`runbook:backup\` also restores it into an isolated server.
- A backup that only your team can decrypt cannot be checked, and the verdict says so. The run is INCONCLUSIVE, unless another procedure follows, such as the restore.
- \`damage-noticed\` runs the procedure twice more: with a damaged backup, and with the intact one.
- In a game day, only the repair counts: a player may try a procedure that does not fit.
`).toMatchFileSnapshot('../../../docs/postconditions.md')
})
