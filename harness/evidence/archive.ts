import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { z } from 'zod'
import { readCodeVersion } from '../lib/code-version.ts'
import { list } from '../lib/schemas.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import { writePages } from '../report/report.ts'
import type { RunKind } from '../report/run-kind.ts'
import { FORMAT, Format, readJson, readText } from '../verdict/record/files.ts'
import { Code } from '../verdict/record/run-header.ts'
import {
  checkSigner,
  findChanges,
  isSigned,
  listRegularFiles,
  requireEmail,
  signList,
} from '../verdict/record/signature.ts'
import { type Audit, buildAudit, nameProblem } from './audit.ts'
import { renderAuditPage } from './audit-page.ts'
import type { Policy } from './demands.ts'
import { readDrills } from './drills.ts'
import { extract } from './extract.ts'
import { isPackedFrom, pack } from './pack.ts'
import { locate, writeAuditPages } from './pages.ts'
import { describeAttempts } from './row.ts'
import { findLeaks } from './sign.ts'
import { isInvalid, type VerifiedRun } from './verify.ts'

/** This file holds all that the audit report needs besides the runs. */
const MANIFEST = 'audit.json'
const Manifest = z.strictObject({
  format: Format,
  /** The author's version of vault-drill. */
  code: Code,
  period: z.strictObject({ since: z.iso.date(), until: z.iso.date() }),
  /** Who has signed the archive: `Ada Lovelace <ada@example.com>`. */
  author: z.string(),
  /** The policy is used only after the signature of the archive was verified. */
  policy: z.custom<Policy>(),
  /** The status of each row, as the author's version derived it. */
  statuses: list(z.string()),
  /** The folders that could not be read, and are not in the archive. */
  unreadable: list(z.strictObject({ name: z.string(), why: z.string(), mattersUntil: z.string() })),
  /** The invalid runs, which the report names and the archive does not contain. */
  invalid: list(z.strictObject({ id: z.string(), why: z.string() })),
})
type Manifest = z.infer<typeof Manifest>

/**
 * Writes a `.tar.gz` file with the audit report, its runs, and instructions to verify them. The
 * author signs all its files, and so the period, the requirements and the choice of runs. An invalid
 * run is only named, because anyone may have written its files.
 * @throws {WrongInput} if an unsigned run that the report needs contains a secret, or signing fails
 */
export async function writeArchive(file: string, full: Audit, signing: Signing): Promise<void> {
  const { key, author, signers } = signing
  requireEmail(author)
  const audit = dropUnneededRuns(dropInvalidRuns(full))
  using temporary = makeTemporaryFolder()
  const { period, policy, unreadable, invalid } = audit
  const root = join(temporary.path, `audit-${period.since}-to-${period.until}`)
  mkdirSync(root)
  // The runs of a quarter have gigabytes, so they are packed from where they are.
  const ofRuns = new Map<string, string>()
  for (const { run } of audit.drills) {
    const isRunSigned = isSigned(run.folder)
    const [leak] = isRunSigned ? [] : await findLeaks(run)
    if (leak !== undefined) throw new WrongInput(`${run.folder} cannot be archived: ${leak}`)
    for (const name of listRegularFiles(run.folder)) {
      if (isRunSigned || RAW_FILE.test(name))
        ofRuns.set(join(locate(run), name), join(run.folder, name))
    }
  }
  const statuses = audit.rows.map(({ status }) => status)
  const inputs = { code: readCodeVersion(), period, author, policy, statuses, unreadable, invalid }
  const manifest: Manifest = { format: FORMAT, ...inputs }
  writePages(root, {
    [MANIFEST]: `${JSON.stringify(manifest)}\n`,
    'README.md': readText(join(import.meta.dirname, 'archive-readme.md')),
    'audit-report.html': renderAuditPage(audit, {
      locate,
      hasSigners: signers !== undefined,
      author,
    }),
  })
  signList(root, 'operator', key, ofRuns)
  const problem = signers && checkSigner(root, 'operator', author, signers)
  if (problem)
    throw new WrongInput(
      `the archive was not written, because its signature would fail verification: ${problem}`,
    )
  await pack(root, file, ofRuns)
}

type Signing = {
  /** The path of the author's SSH key. */
  readonly key: string
  readonly author: string
  /** The path of a list of allowed signers. */
  readonly signers?: string | undefined
}

function dropInvalidRuns(audit: Audit): Audit {
  const { drills, policy, period, unreadable } = audit
  if (!drills.some(isInvalid)) return audit
  const valid = drills.filter((drill) => !isInvalid(drill))
  return buildAudit(valid, policy, period, unreadable, drills.filter(isInvalid).map(nameProblem))
}

/** Drops earlier runs and unsigned passes, unless the table would change without them. */
function dropUnneededRuns(audit: Audit): Audit {
  const { runs, findings, policy, period, unreadable, invalid } = audit
  const isNeeded = (drill: VerifiedRun) =>
    drill.isSigned ||
    drill.run.file.exitCode !== 0 ||
    findings.some(({ closedBy }) => closedBy === drill)
  const small = buildAudit(runs.filter(isNeeded), policy, period, unreadable, invalid)
  const summarize = ({ rows }: Audit) =>
    rows.map((row) => [row.status, row.sentences, describeAttempts(row)]).join()
  return summarize(small) === summarize(audit) ? small : audit
}

/** Nobody has signed the other files of an unsigned run, and the audit does not need them. */
const RAW_FILE = /\.(jsonl?|jsonl\.gz|log)$/

/** Whether a path is an archive, packed or unpacked, rather than a run. */
export const isArchive = (path: string): boolean =>
  existsSync(join(path, MANIFEST)) || (existsSync(path) && statSync(path).isFile())

/**
 * Verifies the signature of an archive and each of its runs, and derives its report again.
 * The pages in the archive are never read.
 * @param signers the path of the auditor's own list of allowed signers
 * @returns the reasons why the archive cannot be trusted; or else the derived audit, the author,
 *   the rows to which the author's version gave another status, and the path of the new report
 * @throws {WrongInput} if the archive is malformed
 */
export async function verifyArchive(path: string, kinds: readonly RunKind[], signers: string) {
  using temporary = makeTemporaryFolder()
  const root = statSync(path).isFile() ? await unpack(path, temporary.path) : path
  listRegularFiles(root) // refuses links before any file is read
  const changes = isSigned(root) ? findChanges(root) : ['the archive is not signed']
  if (changes.length > 0) return { problems: changes }
  if (root !== path && !(await isPackedFrom(root, path))) return { problems: [PACKED_AGAIN] }
  const manifest = readJson(join(root, MANIFEST), Manifest)
  const { author, statuses } = manifest
  const wrongSigner = checkSigner(root, 'operator', author, signers)
  if (wrongSigner) return { problems: [`the archive: ${wrongSigner}`] }
  const { drills, unreadable } = await readDrills(join(root, 'runs'), kinds, { signers })
  const broken = [
    ...unreadable.map(({ why }) => why),
    ...drills.filter(isInvalid).map(({ run }) => `${locate(run)}: ${run.problems[0]?.text}`),
  ]
  if (broken.length > 0) return { problems: broken }
  const { audit, page } = await deriveReport(root, drills, manifest)
  const revised = audit.rows.flatMap(({ title, status }, i) =>
    status === statuses[i]
      ? []
      : `“${title}” was signed as ${statuses[i]}, and this version derives ${status}`,
  )
  return { audit, author, revised, page }
}

const PACKED_AGAIN =
  'the archive was packed again, so another program may unpack other files. Unpack it, and verify that folder'

async function deriveReport(root: string, drills: readonly VerifiedRun[], manifest: Manifest) {
  const { policy, period, unreadable, invalid, author } = manifest
  try {
    const audit = buildAudit(drills, policy, period, unreadable, invalid)
    return { audit, page: await writeAuditPages(root, audit, author) }
  } catch (cause) {
    // A system error, such as a full disk, says nothing about the archive.
    if (cause instanceof WrongInput || (cause as NodeJS.ErrnoException).syscall) throw cause
    throw new WrongInput(
      `${MANIFEST} has requirements that this version of vault-drill cannot evaluate; use the version that wrote the archive`,
      { cause },
    )
  }
}

/** Unpacks an archive into an empty folder, and returns the folder that it contains. */
async function unpack(file: string, folder: string): Promise<string> {
  await extract(file, 'tar.gz', folder)
  const [root, other] = readdirSync(folder, { withFileTypes: true })
  if (root?.isDirectory() && other === undefined) return join(folder, root.name)
  throw new WrongInput(
    `${file} is not an audit archive: its top level must contain one folder and nothing else`,
  )
}

function makeTemporaryFolder() {
  const path = mkdtempSync(join(tmpdir(), 'drill-archive-'))
  return { path, [Symbol.dispose]: () => rmSync(path, { recursive: true }) }
}
