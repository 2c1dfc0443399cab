import { expect, test } from 'vitest'
import { ADVICE } from './advice.ts'

test('docs/reference/inconclusive.md has the table of advice; vitest --update writes it', async () => {
  const rows = ADVICE.map(({ reasons, cause, action }) => {
    return `| ${cause} | ${action} | ${reasons.map((reason) => `\`${reason}\``).join(' ')} |`
  })
  await expect(`# My run is INCONCLUSIVE. What now?

<!-- Generated from harness/report/advice.ts. -->

INCONCLUSIVE means that vault-drill could not determine whether the cluster met its objectives. The first lines of the report say why, and what to do.

A dry run, and the start of a run, warn you of these causes, because the plan already shows them:

- A manual step without a duration is certain to count towards an RTO or a repair time.
- An RPO has no backup schedule.
- The limit of an outage is shorter than the interval between two client requests.
- An incident loses the quorum, and has neither \`repair\` nor \`lasts\`.

They cannot foresee what your code or your scripts will do, such as a script that asks for key shares.

If the host was busy, the scenario has already run twice: see [Noise on the host](noise.md).

| Cause | Action | First entry of \`reasons\` in \`verdict.json\` |
|---|---|---|
${rows.join('\n')}

To repeat a scenario with the same random choices, copy its command from the report. [How results are computed](../explanations/results.md#the-result) explains the other results.
`).toMatchFileSnapshot('../../docs/reference/inconclusive.md')
})
