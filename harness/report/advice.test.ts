import { expect, test } from 'vitest'
import { ADVICE } from './advice.ts'

test('docs/inconclusive.md has the table of advice; vitest --update writes it', async () => {
  const rows = ADVICE.map(({ reasons, cause, action }) => {
    return `| ${cause} | ${action} | ${reasons.map((reason) => `\`${reason}\``).join(' ')} |`
  })
  await expect(`# My run is INCONCLUSIVE. What now?

<!-- Generated from harness/report/advice.ts. -->

The run does not show whether the cluster met its objectives. That is no success, and no failure of the cluster. The first lines of the report say why, and what to do.

If the host was busy, the scenario has already run twice: see [noise.md](noise.md).

| Cause | Action | First of \`reasons\` in \`verdict.json\` |
|---|---|---|
${rows.join('\n')}

To repeat a scenario with the same random choices, copy its command from the report. The exit codes are in [Concepts](concepts.md#results).
`).toMatchFileSnapshot('../../docs/inconclusive.md')
})
