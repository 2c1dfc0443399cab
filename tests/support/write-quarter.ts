import { execFileSync } from 'node:child_process'
import { appendFileSync, mkdirSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { stringify } from 'yaml'
import { KINDS } from '../../harness/cli/kinds.ts'
import { listProofs } from '../../harness/evidence/proofs.ts'
import { prepareEvidence, signRun } from '../../harness/evidence/sign.ts'
import { loadProject } from '../../harness/project/project.ts'
import type { Proof } from '../../harness/report/run-kind.ts'
import type { RunRecord } from '../../harness/verdict/record/read-record.ts'
import { readKeptRun } from './kept-run.ts'
import { writeRun } from './write-run.ts'

/** The keys of a project file, and the text of the `files` beside it. */
export type Settings = { readonly files?: Record<string, string>; readonly [key: string]: unknown }

export const OBJECTIVES = { rto: '30min', rpo: '2h' }

/** Writes a project into a new folder below `home`, and returns that folder. */
export function writeProject(home: string, { files, ...settings }: Settings = {}): string {
  const folder = mkdtempSync(join(home, 'project-'))
  const project = { objectives: OBJECTIVES, backups: { every: '30min' }, ...settings }
  for (const [name, text] of Object.entries({ ...files, 'vault-drill.yaml': stringify(project) })) {
    writeFileSync(join(folder, name), text)
  }
  return folder
}

/** Real records, and the run that each stands for. */
const RECORDS = {
  restore: ['application-restore', 'full-restore'],
  'failed restore': ['busy-init-refused', 'full-restore'],
  failover: ['vault-leader-crash', 'leader-crash'],
  standby: ['standby-loss', 'standby-loss'],
  watch: ['watch-failover', 'watch:failover'],
  snapshot: ['snapshot-test-with-token', 'snapshot-test'],
  gaps: ['snapshot-rpo', 'snapshot-rpo'],
} as const
export type Replayed = keyof typeof RECORDS

/** Returns the observations of a real run, as if a project had planned it and started it at `time`. */
export async function replay(what: Replayed, time: string, project: string): Promise<RunRecord> {
  const [file, name] = RECORDS[what]
  const proofs = await listProofs(loadProject(project), KINDS)
  const { objectives, setup, provisioningMs } = proofs.find((each) => each.name === name) as Proof
  const kept = readKeptRun(file)
  const shiftMs =
    Date.parse(time) - Date.parse(kept.events.find((each) => each.type === 'clock')?.utc ?? '')
  const shift = (key: string, value: string | number) => {
    if (key === 'name') return String(value).replace(/\d{8}-\d{6}/, time.slice(0, 10))
    if (!['utc', 'savedAt', 'listedAt', 'createdAt'].includes(key)) return value
    return typeof value === 'number'
      ? value + shiftMs
      : new Date(Date.parse(value) + shiftMs).toISOString()
  }
  const [plan, events] = JSON.parse(JSON.stringify([kept.plan, kept.events]), shift)
  if (plan.kind === 'drill') {
    Object.assign(plan, { name, objectives, site: { provisioningMs } })
    if (name === 'full-restore') plan.title = 'All nodes are lost with their disks'
    if (!objectives.some(({ kind }) => kind === 'application')) plan.applications = undefined
  } else {
    plan.objectives = kept.plan.objectives.map((old) => ({
      ...(objectives.find(({ id }) => id === old.id) ?? old),
      ...('periodMs' in old && { periodMs: old.periodMs }),
    }))
  }
  return { ...kept, events, plan: { ...plan, setup } }
}

export type Quarter = {
  readonly project: Settings
  /** What the team has changed in its project after the last run. */
  readonly later?: Settings
  /** Each run with its day in 2026, and a further row for its review. */
  readonly runs: readonly (readonly [Replayed, day: string, finding?: string])[]
}

/** Writes and signs the runs of the third quarter of 2026. Returns the options of `evidence report`. */
export async function writeQuarter(home: string, quarter: Quarter): Promise<readonly string[]> {
  const [reports, signers] = [join(home, 'reports'), join(home, 'allowed_signers')]
  mkdirSync(reports, { recursive: true })
  for (const name of ['ada', 'grace']) {
    execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', join(home, name)])
    appendFileSync(signers, `${name}@example.com ${readFileSync(join(home, `${name}.pub`))}`)
  }
  // The records were made with this timing.
  const settings = { server: { raft: { 'performance-multiplier': 1 } }, ...quarter.project }
  const project = writeProject(home, settings)
  for (const [what, day, finding = ''] of quarter.runs) {
    const folder = writeRun(reports, [await replay(what, `2026-${day}T09:00Z`, project)])
    await prepareEvidence(folder, KINDS, 'Ada Lovelace <ada@example.com>')
    const review = join(folder, 'review.md')
    const filled = readFileSync(review, 'utf8')
      .replace('- Approver:', '$& Grace Hopper <grace@example.com>')
      .replace('in scope:', '$& the Vault of the trading desk')
      .replace('| | | |', '| Wait for the node before step 7 | Linus | 31 Aug 2026 |')
    writeFileSync(review, `${filled}${finding}\n`)
    await signRun(folder, KINDS, { key: join(home, 'ada'), role: 'operator' })
    await signRun(folder, KINDS, { key: join(home, 'grace'), role: 'approver' })
  }
  const today = writeProject(home, { ...settings, ...quarter.later })
  const period = ['--since', '2026-07-01', '--until', '2026-09-30']
  return ['--from', reports, '--project', today, '--signers', signers, ...period]
}
