import { appendFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { KINDS } from '../../harness/cli/kinds.ts'
import { formatMs } from '../../harness/lib/time.ts'
import { readRun } from '../../harness/report/read-run.ts'
import type { ScenarioRun } from '../../harness/report/run-kind.ts'
import { readPlan, readRecord } from '../../harness/verdict/record/read-record.ts'
import { openPage, startBrowser } from '../support/browser.ts'
import { CHECKOUT } from '../support/checkout.ts'
import { createOrdinaryUser, type OrdinaryUser } from '../support/ordinary-user.ts'
import { shell } from '../support/run-shell.ts'

let user: OrdinaryUser

beforeAll(async () => {
  user = await createOrdinaryUser()
  await user.shell(
    `npm install --global --ignore-scripts ./vault-drill-*.tgz
    vault-drill init --rto 10min --rpo 15min
    sed -i 's/# raft: .*/raft: { performance-multiplier: 1, autopilot-interval: 500ms }/' vault-drill.yaml`,
  )
})
afterAll(() => user[Symbol.dispose]())

async function readLatest(): Promise<ScenarioRun> {
  return (await readRun(join(user.project, 'reports/latest'), KINDS)).scenarios[0] as ScenarioRun
}

test('an ordinary user runs a drill, whose report opens in a browser and can be signed', async () => {
  await user.shell('vault-drill run leader-crash --product vault --limit failover=30s')
  const { verdict, folder, entry } = await readLatest()
  const failover = verdict.objectives.find(({ id }) => id === 'failover')
  expect(failover?.low).toBeGreaterThan(0)
  // Only a sampler that has recognized the cluster's containers knows the foreign share.
  const { host, history } = await readRecord(folder, readPlan(folder, KINDS).kind)
  expect(host.filter(({ foreign }) => foreign !== undefined).length).toBeGreaterThan(5)
  expect(host[0]?.from).toBeLessThan(history[0]?.call ?? 0)

  await using browser = await startBrowser()
  const page = await openPage(browser, join(user.project, 'reports/latest/report.html'))
  await page.locator(`[id="${entry.folder}"] canvas`).first().waitFor()
  const tile = await page.locator('.tiles li', { hasText: 'Failover' }).first().textContent()
  expect(tile?.replaceAll(/\s+/g, ' ')).toContain(`${formatMs(failover?.value ?? 0)} limit 30 s`)

  const verify = 'vault-drill evidence verify reports/latest --signers signers'
  await user.shell(
    `ssh-keygen -q -t ed25519 -N '' -f key
    echo "ada@example.com $(cat key.pub)" > signers
    vault-drill evidence sign reports/latest --key key --operator 'Ada <ada@example.com>'
    ${verify}`,
  )
  // A failover alone meets neither the RTO nor the RPO, so the report exits with 1.
  await user.run(
    'vault-drill evidence report --archive audit.tar.gz --key key --operator ada@example.com',
  )
  await shell(
    `./drill evidence verify ${user.project}/audit.tar.gz --signers ${user.project}/signers`,
    CHECKOUT,
  )
  appendFileSync(join(folder, 'plan.json'), '\n')
  expect(await user.run(verify)).toEqual({
    status: 1,
    printed: expect.stringContaining('plan.json'),
  })
})

test('the installed command plans the night of the example project, as our workflow does', async () => {
  const plan = await shell('vault-drill run --suite nightly --dry-run', CHECKOUT)
  expect(plan).toContain('load-slo:sustained')
})
