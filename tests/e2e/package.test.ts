import { appendFileSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { KINDS } from '../../harness/cli/kinds.ts'
import { readRun } from '../../harness/report/read-run.ts'
import type { ScenarioRun } from '../../harness/report/run-kind.ts'
import { readPlan, readRecord } from '../../harness/verdict/record/read-record.ts'
import { openPage, startBrowser } from '../support/browser.ts'
import { CHECKOUT } from '../support/checkout.ts'
import { installPackage } from '../support/install-package.ts'
import { runShell, shell } from '../support/run-shell.ts'

const DRILL = 'node_modules/.bin/vault-drill'

test('the packed file runs a drill, whose report opens in a browser and can be signed', async () => {
  const home = mkdtempSync(join(tmpdir(), 'package-'))
  onTestFinished(() => rmSync(home, { recursive: true }))
  await installPackage(home)

  await shell(`${DRILL} init --rto 10min --rpo 15min`, home)
  const raft = 'raft: { performance-multiplier: 1, autopilot-interval: 500ms }'
  await shell(`sed -i.bak 's/# raft: .*/${raft}/' vault-drill.yaml`, home)
  await shell(`${DRILL} run leader-crash --product vault --limit failover=30s`, home)
  const { verdict, folder, entry } = (await readRun(join(home, 'reports/latest'), KINDS))
    .scenarios[0] as ScenarioRun
  const failover = verdict.objectives.find(({ id }) => id === 'failover')
  expect(failover?.low).toBeGreaterThan(0)
  // Only a sampler that has recognized the cluster's containers knows the foreign share.
  const { host, history } = await readRecord(folder, readPlan(folder, KINDS).kind)
  expect(host.filter(({ foreign }) => foreign !== undefined).length).toBeGreaterThan(5)
  expect(host[0]?.from).toBeLessThan(history[0]?.call ?? 0)

  await using browser = await startBrowser()
  const page = await openPage(browser, join(home, 'reports/latest/report.html'))
  await page.locator(`[id="${entry.folder}"] canvas`).first().waitFor()
  const row = page.locator(`[id="${entry.folder}"] tr`, { hasText: 'Failover' }).first()
  expect((await row.textContent())?.replaceAll(/\s+/g, ' ')).toContain(failover?.measured)

  const verify = `${DRILL} evidence verify reports/latest --signers signers`
  await shell(
    `ssh-keygen -q -t ed25519 -N '' -f key
    echo "ada@example.com $(cat key.pub)" > signers
    ${DRILL} evidence sign reports/latest --key key --operator 'Ada <ada@example.com>'
    ${verify}`,
    home,
  )
  // A failover alone meets neither the RTO nor the RPO, so the report exits with 1.
  await runShell(`${DRILL} evidence report --archive audit.tar.gz`, home)
  await shell(`./drill evidence verify ${home}/audit.tar.gz --signers ${home}/signers`, CHECKOUT)
  appendFileSync(join(folder, 'plan.json'), '\n')
  expect(await runShell(verify, home)).toEqual({
    status: 1,
    printed: expect.stringContaining('plan.json'),
  })
})
