/**
 * A signature proves who wrote a page, and not that the page tells the truth. So the reader of signed
 * evidence gets new pages from the verified records. They link to no file of the evidence.
 */

import { mkdirSync, mkdtempSync, realpathSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, dirname, join, parse } from 'node:path'
import { replaceFile } from '../lib/replace-file.ts'
import { store } from '../lib/storage.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import { renderHtmlReport } from '../report/html.ts'
import type { Run } from '../report/read-run.ts'
import type { Audit } from './audit.ts'
import { listRuns, renderAuditPage } from './audit-page.ts'
import { countsAsEvidence } from './drills.ts'
import { listReviewSections } from './review-sections.ts'
import type { VerifiedRun } from './verify.ts'

/**
 * Writes the report of a signed run into a new temporary folder, and returns the page's path.
 * @param hasSigners whether the run was verified with a list of allowed signers
 */
export const writeRunPage = async (drill: VerifiedRun, hasSigners: boolean): Promise<string> =>
  fillNewFolder(
    drill.run.folder,
    [['report.html', await renderRunPage(drill, hasSigners)]],
    'report.html',
  )

/**
 * Writes the audit report of a verified archive, and the reports of its signed runs, into a new
 * temporary folder. Returns the path of the audit report.
 * @param root the unpacked archive
 */
export const writeAuditPages = (root: string, audit: Audit, author: string): Promise<string> =>
  fillNewFolder(root, renderAuditPages(audit, { author, isVerified: true }), AUDIT_PAGE)

const AUDIT_PAGE = 'audit-report.html'

/**
 * Renders an audit report, and the reports of the signed runs that it links to, each with its path.
 * The verified report of an archive gets those of all its signed runs.
 */
export async function* renderAuditPages(
  audit: Audit,
  options: { readonly name?: string; readonly author?: string; readonly isVerified?: boolean },
): AsyncGenerator<readonly [path: string, page: string]> {
  const { name = AUDIT_PAGE, isVerified } = options
  const locate = ({ folder }: Run) => `${parse(name).name}-runs/${basename(folder)}.html`
  for (const drill of (isVerified ? audit.drills : listRuns(audit)).filter(countsAsEvidence))
    yield [locate(drill.run), await renderRunPage(drill, true)]
  yield [name, renderAuditPage(audit, { ...options, locate })]
}

type Pages = AsyncIterable<readonly [string, string]> | Iterable<readonly [string, string]>

/** Writes pages into a folder, each by its relative path. */
export async function savePages(folder: string, pages: Pages): Promise<void> {
  for await (const [name, page] of pages) {
    const path = join(folder, name)
    store(path, () => mkdirSync(dirname(path), { recursive: true }))
    replaceFile(path, page)
  }
}

const renderRunPage = ({ run, review }: VerifiedRun, hasSigners: boolean) =>
  renderHtmlReport(run, { toRun: false, review: listReviewSections(run, review, hasSigners) })

/** The folder is new, so nothing is overwritten. It stays for the reader, unless a page fails. */
async function fillNewFolder(evidence: string, pages: Pages, main: string): Promise<string> {
  if (`${realpathSync(tmpdir())}/`.startsWith(`${realpathSync(evidence)}/`)) {
    throw new WrongInput(
      `the temporary folder ${tmpdir()} is inside the evidence folder, which must not change; set TMPDIR to a folder outside it`,
    )
  }
  const folder = mkdtempSync(join(tmpdir(), 'vault-drill-report-'))
  try {
    await savePages(folder, pages)
    return join(folder, main)
  } catch (error) {
    rmSync(folder, { recursive: true })
    throw error
  }
}
