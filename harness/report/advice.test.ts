import { expect, test } from 'vitest'
import { ADVICE } from './advice.ts'

test('docs/inconclusive.md has the table of advice; vitest --update writes it', async () => {
  const rows = ADVICE.map(({ reasons, cause, action }) => {
    return `| ${cause} | ${action} | ${reasons.map((reason) => `\`${reason}\``).join(' ')} |`
  })
  await expect(`# My run is INCONCLUSIVE. What now?

<!-- Generated from harness/report/advice.ts. -->

The run does not show whether the cluster met its objectives. That is no success, and no failure of the cluster. The first lines of the report say why, and what to do.

A busy host excuses slowness, and nothing else. A command that the server refused, a node that makes no progress, and time that the scenario or a procedure slept are FAILED on any host.

| Cause | Action | First of \`reasons\` in \`verdict.json\` |
|---|---|---|
${rows.join('\n')}

To repeat a scenario with the same random choices, copy its command from the report. The exit codes are in [ci.md](ci.md).
`).toMatchFileSnapshot('../../docs/inconclusive.md')
})
