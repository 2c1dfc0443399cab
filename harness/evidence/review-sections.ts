/** What the report of a signed run and the audit report say about reviews and signatures. */

import { products } from '../cluster/vault/products.ts'
import { groupByKind, type Run } from '../report/read-run.ts'
import type { ScenarioRun } from '../report/run-kind.ts'
import type { Section } from '../report/section.ts'
import {
  describePerson,
  hashChecksumFile,
  roles,
  signatureFile,
} from '../verdict/record/signature.ts'
import type { CorrectiveAction } from './corrective-actions.ts'
import type { Review } from './review.ts'
import { COLUMNS, LABELS } from './review-form.ts'

/**
 * Lists the sections that the report of a signed run gets.
 * @param isVerified the signers were verified. The report that is itself signed cannot know that.
 */
export function listReviewSections(
  run: Run,
  review: Review,
  isVerified = false,
): readonly Section[] {
  const signers = roles.map((role) => [
    LABELS[role],
    ...(review[role]
      ? [describePerson(review[role], isVerified), signatureFile(role)]
      : ['none', '']),
  ])
  const facts = [
    ['Tested', [...new Set(run.scenarios.map(describeOrigin))].join('; ')],
    ['RTO and RPO of a restore', describeRestores(run)],
    ...(['reason', 'others', 'reportedTo'] as const).map((key) => [LABELS[key], review[key]]),
  ]
  return [
    { title: 'Signatures', style: 'facts', rows: signers },
    isVerified ? describeVerification(run) : HOW_TO_VERIFY,
    { title: 'Scope', style: 'facts', rows: facts.filter(([, value]) => value !== '') },
    {
      title: 'Corrective actions',
      columns: ACTION_COLUMNS,
      rows: review.actions.map(tabulateAction),
    },
    { title: 'Limitations', items: listLimitations([run]).flatMap(({ items = [] }) => items) },
  ]
}

const describeVerification = ({ folder }: Run): Section => ({
  paragraphs: [
    `vault-drill has checked the signatures, and has written this report from the raw files. The hash of SHA256SUMS is ${hashChecksumFile(folder)}.`,
  ],
})

const HOW_TO_VERIFY: Section = {
  paragraphs: [
    "This report does not show whether a signature exists or is valid. To see who has signed, and to get a report from the verified files, run this in the run's folder, with your own list of signers:",
  ],
  code: 'vault-drill evidence verify . --signers PATH/allowed_signers',
}

/** The overview also has the times of failovers, which an auditor must not take for the RTO. */
function describeRestores({ scenarios }: Run): string {
  const restores = scenarios.filter(({ plan }) =>
    ['recovery', 'rpo'].every((wanted) => plan.objectives.some(({ kind }) => kind === wanted)),
  )
  const results = new Set(restores.map(({ entry }) => `${entry.name} (${entry.result})`))
  return results.size > 0 ? `see ${[...results].join(', ')}` : 'not measured in this run'
}

export const ACTION_COLUMNS = COLUMNS.slice(0, -1)

export const tabulateAction = ({ failure, action, owner, due }: CorrectiveAction) =>
  [failure, action, owner, due].map((cell) => cell || 'not stated')

/** Says whether the numbers of a run come from a sandbox, the real backups or a real cluster. */
export function describeOrigin({ kind, plan, verdict }: ScenarioRun): string {
  const release = verdict.version && `, ${products[verdict.product].title} ${verdict.version}`
  return `${kind.describeSubject?.(plan) ?? 'Sandbox'}${release}`
}

/** Lists the limitations of each kind of run that occurs in `runs`, and those of a signature. */
export const listLimitations = (runs: readonly Run[]): readonly Section[] => [
  ...groupByKind(runs.flatMap(({ scenarios }) => scenarios)).map(([kind]) => kind.limitations),
  {
    title: 'Signatures',
    items: [
      'A signature shows who signed these files, and that they have not changed since. It does not show when they were signed, or that the run took place as recorded. A CI log with the hash of SHA256SUMS shows that the files existed by then.',
    ],
  },
]
