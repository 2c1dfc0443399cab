/**
 * Renders the sample report from a kept record: `node scripts/build-sample.ts FOLDER`. With
 * `--pictures`, it also writes the committed `docs/report.png`, `reports/sample.pdf` and
 * `reports/sample-audit.pdf`.
 */

import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { inNewFolder } from '../harness/cluster/snapshot/unpack.ts'
import { writeReport } from '../harness/report/report.ts'
import { callDrill } from '../tests/support/call-drill.ts'
import { CHECKOUT } from '../tests/support/checkout.ts'
import { writeSampleRun } from '../tests/support/sample-run.ts'
import { NIGHTLY_QUARTER, writeQuarter } from '../tests/support/write-quarter.ts'

const [folder, option] = process.argv.slice(2)
if (!folder) throw new Error('usage: node scripts/build-sample.ts FOLDER [--pictures]')
const report = await inNewFolder(async (reports) =>
  writeReport(await writeSampleRun(reports), folder),
)
// The files of the record are not published, so the page has no links to them.
const page = readFileSync(report, 'utf8')
writeFileSync(report, page.replaceAll(/<p class="files">[^<]*<a .*?<\/p>/gs, ''))
if (option === '--pictures') await takePictures(report)

async function takePictures(path: string): Promise<void> {
  const { startBrowser } = await import('../tests/support/browser.ts')
  await using browser = await startBrowser()
  const tab = await browser.newPage({ viewport: { width: 1280, height: 800 } })
  await tab.goto(pathToFileURL(path).href)
  await tab.locator('.bar span:not(:empty)').first().waitFor()
  const { y = 0, height = 0 } = (await tab.locator('.timeline').boundingBox()) ?? {}
  const clip = { x: 0, y: 0, width: 1280, height: y + height + 8 }
  await tab.screenshot({ path: join(CHECKOUT, 'docs/report.png'), clip, fullPage: true })
  await tab.pdf({ path: join(CHECKOUT, 'reports/sample.pdf'), format: 'A4' })
  await inNewFolder(async (home) => {
    const page = join(home, 'audit.html')
    const options = await writeQuarter(home, NIGHTLY_QUARTER)
    await callDrill(['evidence', 'report', ...options, '--out', page])
    // The runs are not published, so the PDF has no links to them.
    await tab.setContent(readFileSync(page, 'utf8').replaceAll(/<\/?a\b[^>]*>/g, ''))
    await tab.pdf({ path: join(CHECKOUT, 'reports/sample-audit.pdf'), format: 'A4' })
  })
}
