import { appendFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { KINDS } from '../../harness/cli/kinds.ts'
import { readRun } from '../../harness/report/read-run.ts'
import type { ScenarioRun } from '../../harness/report/run-kind.ts'
import { CHECKOUT } from '../support/checkout.ts'
import { createUserWithPackage } from '../support/ordinary-user.ts'
import { shell } from '../support/run-shell.ts'

/** With the default timing, the elections of this test take a minute longer. The tutorials have it. */
const FAST_RAFT = '{ performance-multiplier: 1, autopilot-interval: 500ms }'

test('an ordinary user restores a lost cluster, and signs the run as evidence', async () => {
  using user = await createUserWithPackage()
  const printed = await user.shell(
    `vault-drill init --rto 30min --rpo 1h --backup-every 20min
    sed 's/# raft: .*/raft: ${FAST_RAFT}/' vault-drill.yaml > tuned && mv tuned vault-drill.yaml
    vault-drill run full-restore`,
  )
  expect(printed).toMatch(/✓ RTO.*✓ RPO.*^A restore reverts.*key rotations.*^PASSED full-restore/ms)
  const { scenarios } = await readRun(join(user.project, 'reports/latest'), KINDS)
  const { folder } = scenarios[0] as ScenarioRun

  const verify = 'vault-drill evidence verify reports/latest --signers signers'
  await user.shell(
    `ssh-keygen -q -t ed25519 -N '' -f key
    echo "ada@example.com $(cat key.pub)" > signers
    vault-drill evidence sign reports/latest --key key --operator 'Ada <ada@example.com>'
    ${verify}`,
  )
  const report = await user.run(
    'vault-drill evidence report --signers signers --archive audit.tar.gz --key key --operator ada@example.com',
  )
  expect(report.printed).toMatch(/✓ RTO of the cluster: met.*✓ RPO: met/s)
  // The auditor has another installation.
  await shell(
    `node harness/cli.ts evidence verify ${user.project}/audit.tar.gz --signers ${user.project}/signers`,
    CHECKOUT,
  )
  appendFileSync(join(folder, 'plan.json'), '\n')
  expect(await user.run(verify)).toEqual({
    status: 1,
    printed: expect.stringContaining('plan.json'),
  })
})
