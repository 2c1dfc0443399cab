import { mkdirSync, rmSync, statSync } from 'node:fs'
import { join } from 'node:path'
import type { Browser } from 'playwright-core'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { openPage, startBrowser } from '../../tests/support/browser.ts'
import { callDrill } from '../../tests/support/call-drill.ts'
import {
  NIGHTLY_QUARTER,
  OBJECTIVES,
  type Quarter,
  writeQuarter,
} from '../../tests/support/write-quarter.ts'

// Seven quarters of an honest team. Each leaves its page, first screen and PDF here, for a person to read.
const OUT = join(import.meta.dirname, '../../reports/quarters')

const THOROUGH = {
  objectives: { rto: { limit: '30min', source: 'DR policy 2' }, rpo: '2h', failover: '30s' },
  site: { 'provisioning-time': '5min' },
  backups: { every: '30min' },
  clusters: { staging: { address: 'https://secrets:8443', path: 'apps/drill' } },
  evidence: { standards: ['soc2', 'iso27001'] },
  requirements: 'plan.yaml',
  files: {
    'plan.yaml': `
- { title: The real cluster fails over, source: DR policy 4, on: staging, scenarios: [watch:failover] }
- { title: Backups can be restored, source: DR policy 5, every: month, scenarios: [snapshot-test] }
- { title: Key shares are kept in a safe, source: DR policy 6, not-tested: a physical control }`,
  },
}

type Answer = { readonly exitCode: number; readonly says: string[]; readonly folds?: string }

const QUARTERS: Record<string, Quarter & Answer> = {
  'one-restore': {
    project: {},
    runs: [['restore', '07-01']],
    exitCode: 0,
    says: ['All 4 requirements are met', 'All results come from a sandbox', 'assumed'],
  },
  'corrected-failure': {
    project: { objectives: { ...OBJECTIVES, failover: '15s' }, evidence: { standards: ['nis2'] } },
    runs: [
      ['failover', '07-14', '| The phone list is old | Update it | Ada | 2026-11-01 |'],
      ['failed restore', '08-11'],
      ['restore', '08-18'],
    ],
    exitCode: 0,
    says: ['All 5 requirements are met', '1 closed, 1 open and not yet due'],
  },
  'real-backups-and-cluster': {
    project: THOROUGH,
    runs: [
      ['snapshot', '07-06'],
      ['snapshot', '08-03'],
      ['restore', '08-18'],
      ['snapshot', '09-07'],
      ['watched crash', '09-15'],
      ['gaps', '09-28'],
    ],
    exitCode: 0,
    says: [
      'All 7 tested requirements are met',
      'gap between the real backups',
      'Real cluster staging',
    ],
  },
  'no-restore': {
    project: { evidence: { standards: ['iso27001'] } },
    runs: [
      ['standby', '07-07'],
      ['standby', '08-04'],
      ['standby', '09-01'],
    ],
    exitCode: 1,
    says: ['Not measured: “RTO of the cluster”, “RPO”.', 'evidence for 0 of 2 clauses'],
  },
  'system-changed': {
    project: {},
    later: {
      server: { product: 'openbao', nodes: 5, seal: 'shamir' },
      runbook: { folder: '.' },
      files: { 'restore-cluster.md': '# Restore\n\n```sh\nfalse\n```\n' },
    },
    runs: [['restore', '07-14']],
    exitCode: 1,
    says: ['product was vault', 'seal was awskms', 'nodes was 3'],
    folds: 'restore-cluster',
  },
  'open-failure': {
    project: THOROUGH,
    runs: [
      ['snapshot', '07-06'],
      ['restore', '07-14'],
      ['failover', '07-15'],
      ['failed restore', '08-11'],
      ['snapshot', '09-07'],
    ],
    exitCode: 1,
    says: [
      'Not met: “RTO of the cluster”, “RPO”',
      'Overdue: “Backups can be restored”',
      '1 Aug 2026',
    ],
  },
  nightly: {
    ...NIGHTLY_QUARTER,
    exitCode: 0,
    says: ['All 7 requirements are met', '89 of 90', '90 of 92', 'real backup', '1 closed'],
  },
}

let browser: Browser
beforeAll(async () => {
  rmSync(OUT, { recursive: true, force: true })
  mkdirSync(OUT, { recursive: true })
  browser = await startBrowser()
}, 600_000)
afterAll(() => browser.close())

test.each(Object.entries(QUARTERS))(
  'the first screen gives the answer for %s',
  async (name, quarter) => {
    const path = join(OUT, name)
    const options = await writeQuarter(path, quarter)
    const report = await callDrill(['evidence', 'report', ...options, '--out', `${path}.html`])
    expect(report.status, report.stdout + report.stderr).toBe(quarter.exitCode)

    const page = await openPage(browser, `${path}.html`, { viewport: { width: 1280, height: 800 } })
    await page.screenshot({ path: `${path}.png` })
    await page.pdf({ path: `${path}.pdf`, format: 'A4' })
    const text = (await page.locator('h1, .audit').allInnerTexts()).join(' ')
    for (const part of quarter.says) expect(text).toContain(part)
    if (quarter.folds) {
      expect(await page.locator('.audit details').first().textContent()).toContain(quarter.folds)
    }
    expect(await page.locator('h1 .passed').count()).toBe(1 - quarter.exitCode)
    expect(statSync(`${path}.pdf`).size).toBeLessThan(1_000_000)
    expect(await page.content()).not.toMatch(/no outage|not drilled|server\.config|Needed in/)
  },
  600_000,
)
