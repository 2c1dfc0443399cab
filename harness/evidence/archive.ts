import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { readCodeVersion } from '../lib/code-version.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import { ACTION_FILE } from '../project/file-names.ts'
import type { Run } from '../report/read-run.ts'
import { writePages } from '../report/report.ts'
import type { RunKind } from '../report/run-kind.ts'
import { readJson, readText } from '../verdict/record/files.ts'
import { FORMAT } from '../verdict/record/format.ts'
import {
  checkSigner,
  findChanges,
  isSigned,
  listRegularFiles,
  requireEmail,
  signList,
} from '../verdict/record/signature.ts'
import { type Audit, buildAudit, hasSameTable, nameProblem, rebuildAudit } from './audit.ts'
import { readDrills } from './drills.ts'
import { extract } from './extract.ts'
import { MANIFEST, Manifest } from './manifest.ts'
import { isPackedFrom, pack } from './pack.ts'
import { renderAuditPages, savePages, writeAuditPages } from './pages.ts'
import { findLeaks } from './sign.ts'
import { isInvalid, type VerifiedRun } from './verify.ts'

/**
 * Writes a `.tar.gz` file with the audit report, its runs, and instructions to verify them. The
 * author signs all its files, and so the period, the requirements and the choice of runs. An invalid
 * run is only named, because anyone may have written its files.
 * @throws {WrongInput} if an unsigned run that the report needs contains a secret, or signing fails
 */
export async function writeArchive(file: string, full: Audit, signing: Signing): Promise<void> {
  const { key, author, signers, actionFile } = signing
  requireEmail(author)
  const audit = dropUnneededRuns(dropInvalidRuns(full))
  using temporary = makeTemporaryFolder()
  const { period, policy } = audit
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
  if (existsSync(actionFile)) ofRuns.set(ACTION_FILE, actionFile)
  const { hasSigners: _, ...context } = audit.context
  const statuses = audit.rows.map(({ status }) => status)
  const inputs = { code: readCodeVersion(), period, author, policy, statuses, ...context }
  const manifest: Manifest = { format: FORMAT, ...inputs }
  writePages(root, {
    [MANIFEST]: `${JSON.stringify(manifest)}\n`,
    'README.md': readText(join(import.meta.dirname, 'archive-readme.md')),
  })
  await savePages(root, renderAuditPages(audit, { author }))
  readJson(join(root, MANIFEST), Manifest) // never sign what no version can open
  signList(root, 'operator', key, ofRuns)
  const problem = checkSigner(root, 'operator', author, signers)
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
  readonly signers: string
  /** The path of the project's corrective actions, which may not exist. */
  readonly actionFile: string
}

/** Returns the folder of a run in an archive. */
const locate = ({ folder }: Run): string => `runs/${basename(folder)}`

function dropInvalidRuns(audit: Audit): Audit {
  const { drills } = audit
  if (!drills.some(isInvalid)) return audit
  const valid = drills.filter((drill) => !isInvalid(drill))
  return rebuildAudit(audit, valid, { invalid: drills.filter(isInvalid).map(nameProblem) })
}

/** Drops earlier runs and unsigned passes, unless the table would change without them. */
function dropUnneededRuns(audit: Audit): Audit {
  const { runs, findings } = audit
  const isNeeded = (drill: VerifiedRun) =>
    drill.isSigned ||
    drill.run.file.exitCode !== 0 ||
    findings.some(({ closedBy }) => closedBy === drill)
  const small = rebuildAudit(audit, runs.filter(isNeeded))
  return hasSameTable(small, audit) ? small : audit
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
  return { audit, author, revised: compareRows(statuses, audit), page }
}

/** Describes each row that now has another status. If the tables have other rows, only their results compare. */
function compareRows(statuses: readonly string[], { rows, isMet }: Audit): readonly string[] {
  const describe = (subject: string, signed: string | undefined, derived: string) =>
    signed === derived
      ? []
      : [`${subject} was signed as ${signed}, and this version derives ${derived}`]
  if (rows.length === statuses.length)
    return rows.flatMap(({ title, status }, i) => describe(`“${title}”`, statuses[i], status))
  const wasMet = statuses.every((status) => status === 'met')
  return describe('The table', wasMet ? 'met' : 'not met', isMet ? 'met' : 'not met')
}

const PACKED_AGAIN =
  'the archive was packed again, so another program may unpack other files. Unpack it, and verify that folder'

async function deriveReport(root: string, drills: readonly VerifiedRun[], manifest: Manifest) {
  const { policy, period, unreadable, invalid, entries = [], collections = [], author } = manifest
  const context = {
    unreadable,
    invalid,
    entries,
    collections,
    hasEnded: manifest.hasEnded ?? false,
  }
  const audit = buildAudit(drills, policy, period, context)
  return { audit, page: await writeAuditPages(root, audit, author) }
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
