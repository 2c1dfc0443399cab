import { existsSync, mkdirSync } from 'node:fs'
import { basename, dirname } from 'node:path'
import { readActionFile } from '../evidence/action-file.ts'
import { writeArchive } from '../evidence/archive.ts'
import { type Audit, buildAudit } from '../evidence/audit.ts'
import { markLostRuns, readCollections } from '../evidence/collection.ts'
import { isUnclearRow, listUnexplained } from '../evidence/corrective-actions.ts'
import { readDrills } from '../evidence/drills.ts'
import { describeIncomplete, isComplete } from '../evidence/entries.ts'
import { renderAuditPages, savePages } from '../evidence/pages.ts'
import type { Period } from '../evidence/period.ts'
import { readPolicy } from '../evidence/policy.ts'
import { pruneCollected } from '../evidence/prune.ts'
import { isInvalid } from '../evidence/verify.ts'
import { count } from '../lib/count.ts'
import { say } from '../lib/say.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import { ACTION_FILE, SIGNERS_FILE } from '../project/file-names.ts'
import { locateBeside } from '../project/find-project.ts'
import { loadProject, type Project } from '../project/project.ts'
import { draftEntry } from '../report/action-entry.ts'
import { listRunFolders } from '../report/history.ts'
import { hashFile, requireSigners } from '../verdict/record/signature.ts'
import { KINDS } from './kinds.ts'
import { PLANNERS } from './planners.ts'
import { print, printText } from './print.ts'
import { printAudit } from './print-audit.ts'

type Runs = Period & { readonly project?: string; readonly from: string; readonly signers?: string }

type Output = { out: string; archive?: string; key?: string; operator?: string; prune?: true }

export async function writeAuditReport(options: Runs & Readonly<Output>): Promise<void> {
  const { out, archive, key, operator: author, from } = options
  if ([archive, key, author].some(Boolean) && !(archive && key && author)) {
    throw new WrongInput(
      'an archive must be signed, so give all three options: --archive FILE --key FILE --operator "Ada Lovelace <ada@example.com>"',
    )
  }
  const period = readPeriod(options)
  const project = loadProject(options.project)
  const [ownSigners, actionFile] = [SIGNERS_FILE, ACTION_FILE].map((name) =>
    locateBeside(project.file, name),
  ) as [string, string]
  const signers = options.signers ?? (existsSync(ownSigners) ? requireSigners(ownSigners) : '')
  const noSigners = `List the public key of each signer in ${ownSigners}, or name such a list with --signers.`
  if (archive && !signers) throw new WrongInput(`an archive needs verified signers. ${noSigners}`)
  if (options.prune && !signers)
    throw new WrongInput(`--prune needs verified signers. ${noSigners}`)
  const audit = await readAudit(from, project, period, { signers, actionFile })
  if (archive && key && author) {
    mkdirSync(dirname(archive), { recursive: true })
    await writeArchive(archive, audit, { key, author, signers, actionFile })
  } else await savePages(dirname(out), renderAuditPages(audit, { name: basename(out) }))
  printAudit(audit)
  for (const advice of [...(signers ? [] : [noSigners]), ...listAdvice(audit)]) print(`· ${advice}`)
  printText(...draftEntries(audit, actionFile))
  if (options.prune)
    print(`${count(pruneCollected(from, audit), 'earlier run')} deleted from ${from}`)
  print(archive ? `archive ${archive}, SHA-256 ${hashFile(archive)}` : `report ${out}`)
}

/** Lists what the operator can do about the report. The page leaves this out: an auditor reads it. */
function listAdvice({ policy, rows, drills, context, period }: Audit): readonly string[] {
  const isUnmeasured = ({ status, demand }: Audit['rows'][number]) =>
    status === 'not measured' && demand?.proofs[0]?.name === 'snapshot-test'
  const expected = context.collections.flatMap((each) => each.expected)
  const known = new Set([...drills.map(({ run }) => run.file.id), ...expected.map(({ id }) => id)])
  // The runs of other periods need not be here.
  const isOfOtherPeriod = (id: string) => {
    const day = /^(\d{4})(\d\d)(\d\d)T/.exec(id)?.slice(1).join('-')
    return day === undefined
      ? /^[a-z][\w-]*-\d+$/.test(id)
      : day < period.since || day > period.until
  }
  const unknown = context.entries.flatMap(({ place, runs }) =>
    runs
      .filter((id) => !known.has(id) && !isOfOtherPeriod(id))
      .map((id) => `${place} names ${id}, which is no ID of these runs.`),
  )
  const invalid = new Set(drills.filter(isInvalid).map(({ run }) => basename(run.folder)))
  const ofInvalid = expected.find(({ folder = '' }) => invalid.has(folder))
  const said = rows.flatMap(({ sentences }) => sentences)
  const incomplete = context.entries.filter((each) => !isComplete(each)).map(describeIncomplete)
  return [
    ...unknown,
    ofInvalid &&
      `For an invalid run, check ${SIGNERS_FILE} first. To let --prune delete it after its period, name its job in ${ACTION_FILE}: ${ofInvalid.id} for ${ofInvalid.folder}.`,
    ...incomplete.filter((text) => !said.includes(text)),
    !(policy.organization && policy.system) &&
      'For the first page, set evidence.organization and evidence.system in the project file.',
    rows.some(isUnmeasured) &&
      'Copy the signed runs of your scheduled snapshot test into the folder with the runs, or run and sign "vault-drill snapshot test".',
  ].filter((advice) => typeof advice === 'string')
}

/** Returns an entry to fill in for each run that no entry names, and one for all such gaps. */
function draftEntries({ findings, gaps, context }: Audit, actionFile: string): readonly string[] {
  const isNew = (id: string) => !context.entries.some(({ runs }) => runs.includes(id))
  const failed = findings
    .filter(({ closedBy }) => !closedBy)
    .map((each) =>
      each.failed[0]
        ? listUnexplained(each)
        : (each.id && !each.due) || isUnclearRow(each)
          ? each.drills
          : [],
    )
    .map((drills) => drills.map(({ run }) => run.file.id))
  const entries = [...failed, gaps.map(({ id }) => id)]
    .map((ids) => ids.filter(isNew))
    .flatMap((ids) => (ids.length > 0 ? draftEntry(ids) : []))
  return entries.length > 0
    ? ['', `Explain these runs in ${actionFile}:`, ...new Set(entries), '']
    : []
}

function readPeriod({ since, until }: Period): Period {
  const today = new Date().toISOString().slice(0, 10)
  if (since > today) throw new WrongInput(`--since ${since} is in the future`)
  if (since > until) throw new WrongInput(`--since ${since} is after --until ${until}`)
  return { since, until: until < today ? until : today }
}

async function readAudit(
  from: string,
  project: Project,
  period: Period,
  { signers, actionFile }: Readonly<Record<'signers' | 'actionFile', string>>,
): Promise<Audit> {
  // The runs of a quarter take minutes, so the user's files are checked first.
  const entries = readActionFile(actionFile)
  const policy = await readPolicy(project, PLANNERS)
  const { drills, unreadable } = await readDrills(from, KINDS, { signers: signers || undefined })
  if (drills.length === 0) say(`There is no readable run in ${from}. --from names another folder.`)
  for (const { why } of unreadable) say(`skipped: ${why}`)
  const readable = new Set(listRunFolders(from).map((folder) => basename(folder))).difference(
    new Set(unreadable.map(({ name }) => name)),
  )
  const collections = readCollections(from).map((each) =>
    markLostRuns(each, (folder) => readable.has(folder)),
  )
  const hasEnded = period.until < new Date().toISOString().slice(0, 10)
  const context = { unreadable, entries, collections, hasEnded, hasSigners: signers !== '' }
  return buildAudit(drills, policy, period, context)
}
