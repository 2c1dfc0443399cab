import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname, relative, resolve } from 'node:path'
import { writeArchive } from '../evidence/archive.ts'
import { type Audit, buildAudit } from '../evidence/audit.ts'
import { renderAuditPage } from '../evidence/audit-page.ts'
import { readDrills } from '../evidence/drills.ts'
import type { Period } from '../evidence/period.ts'
import { readPolicy } from '../evidence/policy.ts'
import { REVIEW } from '../evidence/review.ts'
import { say } from '../lib/say.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import { loadProject } from '../project/project.ts'
import type { Run } from '../report/read-run.ts'
import { hashFile } from '../verdict/record/signature.ts'
import { KINDS } from './kinds.ts'
import { PLANNERS } from './planners.ts'
import { print } from './print.ts'
import { printAudit } from './print-audit.ts'

type Runs = Period & { readonly project?: string; readonly from: string; readonly signers?: string }

type Output = { out: string; archive?: string; key?: string; operator?: string }

export async function writeAuditReport(options: Runs & Readonly<Output>): Promise<void> {
  const { out, archive, key, operator: author, signers } = options
  if ([archive, key, author].some(Boolean) && !(archive && key && author)) {
    throw new WrongInput(
      'an archive must be signed, so give all three options: --archive FILE --key FILE --operator "Ada Lovelace <ada@example.com>"',
    )
  }
  const audit = await readAudit(options)
  const locate = ({ folder }: Run) => relative(dirname(resolve(out)), folder)
  mkdirSync(dirname(archive ?? out), { recursive: true })
  if (archive && key && author) await writeArchive(archive, audit, { key, author, signers })
  else writeFileSync(out, renderAuditPage(audit, { locate, hasSigners: signers !== undefined }))
  printAudit(audit)
  for (const advice of listAdvice(audit)) print(`· ${advice}`)
  print(archive ? `archive ${archive}, SHA-256 ${hashFile(archive)}` : `report ${out}`)
}

/** Lists what the operator can do about the report. The page leaves this out: an auditor reads it. */
function listAdvice({ policy, rows, findings }: Audit): readonly string[] {
  const isUnmeasured = ({ status, demand }: Audit['rows'][number]) =>
    status === 'not measured' && demand?.proofs[0]?.name === 'snapshot-test'
  return [
    !(policy.organization && policy.system) &&
      'For the first page, set evidence.organization and evidence.system in the project file.',
    rows.some(isUnmeasured) &&
      'Copy the signed runs of your scheduled snapshot test into the folder with the runs, or run and sign "vault-drill snapshot test".',
    findings.some((each) => !each.closedBy && each.hasPassed) &&
      `To close a failure that has passed again, state its corrective action in ${REVIEW} of a newer run, and sign that run.`,
  ].filter((advice) => typeof advice === 'string')
}

async function readAudit({ from, project, signers, since, until }: Runs) {
  const today = new Date().toISOString().slice(0, 10)
  if (since > today) throw new WrongInput(`--since ${since} is in the future`)
  if (since > until) throw new WrongInput(`--since ${since} is after --until ${until}`)
  const { drills, unreadable } = await readDrills(from, KINDS, { signers })
  if (drills.length === 0) say(`There is no readable run in ${from}. --from names another folder.`)
  for (const { why } of unreadable) say(`skipped: ${why}`)
  const policy = await readPolicy(loadProject(project), PLANNERS)
  if (signers === undefined) say('The signers are not verified: any key counts without --signers.')
  return buildAudit(drills, policy, { since, until: until < today ? until : today }, unreadable)
}
