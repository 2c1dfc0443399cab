/** The HTML reports of kept real runs, as a reader uses them. `html.contract.test.ts` has the slow checks. */

import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Browser, BrowserContextOptions, Page } from 'playwright-core'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { KINDS } from '../../harness/cli/kinds.ts'
import { checkSideEffects } from '../../harness/drill/checks/side-effects/changes.decide.ts'
import { readRun } from '../../harness/report/read-run.ts'
import { writeReport } from '../../harness/report/report.ts'
import type { RunRecord } from '../../harness/verdict/record/read-record.ts'
import type { Event } from '../../harness/verdict/record/record.ts'
import { openPage, startBrowser } from '../support/browser.ts'
import { callDrill } from '../support/call-drill.ts'
import { readKeptRun } from '../support/kept-run.ts'
import { writeQuarter } from '../support/write-quarter.ts'
import { writeRun } from '../support/write-run.ts'
import { checkStepsAndLogs, isInView, readTime } from './check-report.ts'

const DESKTOP = { viewport: { width: 1280, height: 800 } }
const PHONE = { viewport: { width: 390, height: 720 }, hasTouch: true }
const BAD_DAY = 'bad-day-passed'

const folder = mkdtempSync(join(tmpdir(), 'report-'))
let browser: Browser
beforeAll(async () => {
  browser = await startBrowser()
})
afterAll(async () => {
  await browser?.close()
  rmSync(folder, { recursive: true })
})

const write = async (records: readonly RunRecord[]): Promise<string> =>
  writeReport(await readRun(writeRun(mkdtempSync(join(folder, 'run-')), records), KINDS))

const reports = new Map<string, Promise<string>>()

/** Opens the report of a run with these kept records, which is written only once. */
async function open(names: string, options: BrowserContextOptions = DESKTOP): Promise<Page> {
  const report = reports.get(names) ?? write(names.split(' ').map((name) => readKeptRun(name)))
  reports.set(names, report)
  const page = await openPage(browser, await report, options)
  await page.locator('.bar span:not(:empty)').first().waitFor()
  return page
}

const readText = async (page: Page, selector: string): Promise<string> =>
  (await page.locator(selector).allInnerTexts()).join(' | ').replaceAll(/\s+/g, ' ')

/** Returns the range of the timeline, in seconds since the first fault. */
async function readRange(page: Page): Promise<readonly [min: number, max: number]> {
  const style = (await page.locator('.timeline').getAttribute('style')) ?? ''
  const read = (name: string) => Number(new RegExp(`${name}: ?([^;]+)`).exec(style)?.[1])
  return [read('--min'), read('--max')]
}

const hasFocus = async (page: Page, selector: string): Promise<boolean> =>
  (await page.locator(`${selector}:focus`).count()) === 1

describe('a real run of bad-day', () => {
  test('has the output of its steps, and its logs', async () => {
    const page = await open(BAD_DAY)
    await checkStepsAndLogs(page, readKeptRun(BAD_DAY).events)
    expect(await page.locator('.steps h3:text-is("Output")').count()).toBeGreaterThan(3)
    // Each bar has an entry, and each entry that unfolds has content.
    const entries = await page.locator('.steps > :is(details, p)').count()
    expect(await page.locator('[data-step]').count()).toBe(entries)
    expect(await page.locator('.steps details:not(:has(pre))').count()).toBe(0)

    const filter = page.getByLabel('Filter the logs by text')
    const countLines = async (query: string) => {
      await filter.fill(query)
      return page.locator('.lines div:not([hidden])').count()
    }
    const example = (await filter.getAttribute('placeholder'))?.replace('Filter: ', '') ?? ''
    expect(await countLines(example)).toBeGreaterThan(await countLines('raft'))
  })

  test('shows no earlier outage in a zoom on the killed standby', async () => {
    const page = await open(BAD_DAY)
    await page.locator('.timeline').scrollIntoViewIfNeeded()
    const fault = page.locator('.bar.fault', { hasText: 'standby killed' })
    const { x = 0, width = 0 } = (await fault.boundingBox()) ?? {}
    const reset = page.getByRole('button', { name: 'Reset zoom' })
    const place = await reset.boundingBox()
    const { y = 0 } = (await page.locator('.row.tall').first().boundingBox()) ?? {}
    await page.mouse.move(x - 4, y + 40)
    await page.mouse.down()
    await page.mouse.move(x + width + 4, y + 40, { steps: 2 })
    await page.mouse.up()
    expect(await page.locator('.bar.fault:visible').count()).toBe(1)
    expect(await readText(page, '.bar:is(.fault, .bad):visible')).toMatch(/^standby killed[^|]*$/)
    expect(await reset.boundingBox()).toEqual(place)
    await reset.click()
    expect(await page.locator('.bar.fault:visible').count()).toBe(4)
  })

  test('can be zoomed and read with the keyboard alone', async () => {
    // This run's last fault comes after 2 min, where the axis has minutes and seconds.
    const page = await open('bad-day-with-logs')
    await page.getByRole('button', { name: 'What was tested' }).press('Enter')
    expect(await hasFocus(page, ':is(.caveats, .tested)')).toBe(true)

    const moment = page.locator('.moments button').last()
    const chosen = page.locator('.moments .fault button').last()
    await chosen.press('Enter')
    expect(await hasFocus(page, '.lines')).toBe(true)
    await page.keyboard.press('Escape')
    expect(await hasFocus(page, '.moments .fault button')).toBe(true)
    await moment.press('Enter')
    expect(await isInView(page.locator('.lines .chosen'))).toBe(true)

    await chosen.press('Enter')
    await page.evaluate(RECORD_LABELS)
    await page.getByRole('button', { name: 'Zoom in' }).focus()
    for (let i = 0; i < 7; i++) await page.keyboard.press('Enter')
    const [min, max] = await readRange(page)
    expect(max - min).toBeLessThan(4)
    expect((min + max) / 2).toBeCloseTo(await readTime(chosen))

    await page.evaluate('labels.length = 0')
    await page.getByRole('button', { name: 'Earlier' }).press('Enter')
    expect((await readRange(page))[1]).toBeCloseTo((min + max) / 2)
    const labels = await page.evaluate<string[]>('labels.filter((text) => /^\\d+:/.test(text))')
    expect(labels.length).toBeGreaterThan(2)
    expect(labels).toEqual([...new Set(labels)])
  })

  test('can be zoomed and read with a finger', async () => {
    const page = await open(BAD_DAY, PHONE)
    expect(await page.evaluate('document.documentElement.scrollWidth')).toBe(390)
    const [from, to] = await readRange(page)
    const chart = page.locator('.row.tall').last()
    await page.locator('.u-over').tap({ position: { x: 100, y: 400 } })
    await page.locator('.lines:focus').waitFor()
    expect(await isInView(page.locator('.lines .chosen'))).toBe(true)

    await chart.scrollIntoViewIfNeeded()
    const y = ((await chart.boundingBox())?.y ?? 0) + 60
    const device = await page.context().newCDPSession(page)
    for (const [type, x] of [
      ['touchStart', 180],
      ['touchMove', 210],
      ['touchMove', 240],
      ['touchEnd', undefined],
    ] as const) {
      await device.send('Input.dispatchTouchEvent', { type, touchPoints: x ? [{ x, y }] : [] })
    }
    await page.locator('.zoom [value=reset][aria-disabled=false]').waitFor()
    const [min, max] = await readRange(page)
    expect((max - min) / (to - from)).toBeCloseTo(0.25, 1)
  })
})

/** Collects the texts that are drawn on a canvas in `labels`. */
const RECORD_LABELS = `{
  window.labels = []
  const { fillText } = CanvasRenderingContext2D.prototype
  CanvasRenderingContext2D.prototype.fillText = function (text, ...place) {
    labels.push(text)
    fillText.call(this, text, ...place)
  }
}`

test('an outage that never ended says so, and its failure leads to its logs', async () => {
  const page = await open('script-stopped')
  expect(await readText(page, '.row:has-text("Writes fail")')).toMatch(/still down after 7\.03 s/)
  expect(await readText(page, '.moments')).toContain('clients are still not served')
  await page.getByRole('link', { name: 'Logs of the failure' }).press('Enter')
  await page.locator('.lines:focus').waitFor()
  const line = page.locator('.lines .chosen')
  expect(await isInView(line)).toBe(true)
  expect(await line.textContent()).toContain('last.snap: no such file')
})

test('a time in which the clients sent nothing is no outage', async () => {
  const page = await open('busy-election-after-stall')
  expect(await readText(page, '.row:has-text("Not observed")')).toContain('1.15 s')
})

test('a failed restore shows no repair as done', async () => {
  const page = await open('restart-before-data')
  expect(await page.locator('main').textContent()).not.toMatch(/no longer active|within 26/)
  expect(
    await page.getByRole('cell', { name: 'Repair', includeHidden: true, exact: true }).count(),
  ).toBe(0)
  const effects = await readText(page, 'tr:has-text("Side effects of procedures")')
  expect(effects.match(/changed the Raft peer/g)).toHaveLength(1)
})

test('side effects are listed with the entry that would allow them', async () => {
  const record = readKeptRun('full-restore')
  const changes = ['shop', 'billing'].map(
    (name) => ({ verb: 'removes', part: 'policies', name, meant: 'no' }) as const,
  )
  const check = checkSideEffects({ procedures: ['restore-cluster'], changes, unread: [] })
  const events = record.events.toSpliced(-1, 0, { ...check, at: record.events.at(-1)?.at } as Event)
  const page = await openPage(browser, await write([{ ...record, events }]), PHONE)
  expect(await readText(page, 'header li')).toBe(
    'Removed the policy shop. | Removed the policy billing.',
  )
  expect(await page.locator('header pre').textContent()).toBe(
    'restore-cluster: ["removes policies shop", "removes policies billing"]',
  )
})

test('a snapshot test names what it has left unchecked in each mount', async () => {
  const record = readKeptRun('snapshot-test-with-token')
  const key = { id: '1', name: 'cards', noun: 'key', text: 'it cannot encrypt' }
  const probe = {
    outcome: 'used',
    text: 'read',
    items: [{ ...key, outcome: 'unchecked' }],
  } as const
  const transit = { id: '2', path: 'cards/', type: 'transit', entries: 2, probe }
  const events = record.events.map((each) =>
    'mounts' in each ? { ...each, mounts: [...each.mounts, transit] } : each,
  ) as Event[]
  const page = await openPage(browser, await write([{ ...record, events }]))
  expect(await readText(page, 'header')).toContain('1 mount not fully checked')
  expect(await readText(page, '.caveats')).toContain('cards/ (1 key: it cannot encrypt)')
})

describe('a run of several scenarios', () => {
  const NIGHT = 'script-stopped restore-losses vault-leader-crash'

  test('unfolds a scenario each time that its link is followed', async () => {
    const page = await open(NIGHT)
    const scenario = page.locator('details#leader-crash')
    for (const _ of ['first', 'again']) {
      await page.locator('.overview').getByRole('link', { name: 'leader-crash' }).click()
      await page.locator('#leader-crash[open] > summary:focus').waitFor()
      expect(await readText(page, '#leader-crash .informational')).toMatch(
        /not enforced: 1 missed.* 1 s missed, not enforced/,
      )
      await scenario.locator('> summary').click()
    }
  })

  test('links each loss to its remedy', async () => {
    const page = await open(NIGHT, PHONE)
    await checkRemedies(page)
    expect(await page.evaluate('document.documentElement.scrollWidth')).toBe(390)
  })
})

async function checkRemedies(page: Page): Promise<void> {
  const links = await page.locator('.losses a').all()
  expect(links.length).toBeGreaterThanOrEqual(6)
  for (const link of links) {
    expect(await page.locator((await link.getAttribute('href')) ?? '').count()).toBe(1)
  }
  await page.locator('.losses tr:visible', { hasText: '"cards"' }).getByRole('link').click()
  expect(await isInView(page.getByText('A lost version of a transit key'))).toBe(true)
}

test('the audit report fits a phone, and leads to verified runs and to remedies', async () => {
  const home = mkdtempSync(join(folder, 'quarter-'))
  const runs = [
    ['failed restore', '08-11'],
    ['restore', '08-18'],
    ['restore with losses', '08-25'],
  ] as const
  const options = await writeQuarter(home, { project: {}, runs })
  await callDrill(['evidence', 'report', ...options, '--out', join(home, 'audit.html')])
  const page = await openPage(browser, join(home, 'audit.html'), PHONE)
  expect(await page.evaluate(FIND_CUT_OFF)).toEqual([])
  await checkRemedies(page)

  // A failure has one sentence in its cell, and the rest behind its link.
  const failure = await readText(page, '#findings + table td:nth-child(2)')
  expect(failure).toMatch(/^full-restore: [^|]{20,160}\. Details$/)
  expect(await readText(page, '#findings + table')).toContain('by a run that passed on 18 Aug 2026')
  const closing = page.locator('h2:text-is("Runs") + table tr', { hasText: '18 Aug 2026' })
  expect(await closing.innerText()).toContain('ada@example.com (verified)')
  await closing.getByRole('link').click()
  await page.locator('.review').waitFor()
  expect(await readText(page, '.review')).toContain('ada@example.com (verified)')
  expect(await readText(page, 'body')).not.toContain('not verified')
})

/** Returns the cells and links that reach beyond the screen. */
const FIND_CUT_OFF = `[...document.querySelectorAll('td, a')]
  .filter((each) => each.getBoundingClientRect().right > innerWidth)
  .map((each) => each.textContent)`
