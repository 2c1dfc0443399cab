import { join } from 'node:path'
import { expect, test } from 'vitest'
import { KINDS } from '../../harness/cli/kinds.ts'
import { formatMs } from '../../harness/lib/time.ts'
import { readPlan, readRecord } from '../../harness/verdict/record/read-record.ts'
import { openPage, startBrowser } from '../support/browser.ts'
import { runDrill } from '../support/run-drill.ts'

test('a failover is recorded with the load of the host, and its report opens in a browser', async () => {
  const { verdict, folder, entry, printed } = await runDrill(
    'leader-crash',
    '--limit',
    'failover=30s',
  )
  expect(verdict.result, printed).toBe('passed')
  const failover = verdict.objectives.find(({ id }) => id === 'failover')
  expect(failover?.low).toBeGreaterThan(0)
  // Only a sampler that has recognized the cluster's containers knows the foreign share.
  const { host, history } = await readRecord(folder, readPlan(folder, KINDS).kind)
  expect(host.filter(({ foreign }) => foreign !== undefined).length).toBeGreaterThan(5)
  expect(host[0]?.from).toBeLessThan(history[0]?.call ?? 0)

  await using browser = await startBrowser()
  const page = await openPage(browser, join(folder, '../report.html'))
  await page.locator(`[id="${entry.folder}"] canvas`).first().waitFor()
  const tile = await page.locator('.tiles li', { hasText: 'Failover' }).first().textContent()
  expect(tile?.replaceAll(/\s+/g, ' ')).toContain(`${formatMs(failover?.value ?? 0)} limit 30 s`)
})
