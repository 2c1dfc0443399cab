/** Generates the CI artifacts of signed nightly runs, with the size and the shape of real ones. */

import { execFileSync } from 'node:child_process'
import { cpSync, globSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { crc32, deflateRawSync } from 'node:zlib'
import { Zip, type ZipInputFile } from 'fflate'
import { KINDS } from '../../harness/cli/kinds.ts'
import { PLANNERS } from '../../harness/cli/planners.ts'
import { extract } from '../../harness/evidence/extract.ts'
import { listProofs } from '../../harness/evidence/proofs.ts'
import { signRun } from '../../harness/evidence/sign.ts'
import { hours, minutes } from '../../harness/lib/time.ts'
import { loadProject } from '../../harness/project/project.ts'
import { hashPlan, type Operation } from '../../harness/verdict/record/record.ts'
import { readAttempts } from '../../harness/verdict/record/run-file.ts'
import { listRegularFiles, signList } from '../../harness/verdict/record/signature.ts'
import { readKeptRun } from '../support/kept-run.ts'
import { NIGHTLY_QUARTER, replay, writeProject } from '../support/write-quarter.ts'
import { startedAt, writeRun } from '../support/write-run.ts'

/**
 * The kept records of a night, besides the restore and the failover that prove the project's
 * objectives. The nightly suite also has 21 scenarios, and leaves 29 MB.
 */
const OTHER_RECORDS = [
  'applications-repaired',
  'backup-on-node',
  'bad-day',
  'damaged-backup',
  'encrypted-restore',
  'full-restore',
  'kubernetes-leader-crash',
  'kubernetes-openbao-leader-crash',
  'leader-crash-2',
  'leader-isolated',
  'load-slo-in-smoke',
  'load-slo-small',
  'monitoring-sealed',
  'probe-recovered',
  'quorum-loss-disks-kept',
  'service-manager-restart',
  'standby-loss',
  'standby-loss-2',
  'unresponsive',
]

export const SIGNER = 'CI <ci@example.com>'
const LAST_DAY = '2026-09-30'
/** The files that have a date. The plans come first, because the events name their hashes. */
const DATED = ['*/plan.json', '*/events.jsonl', '*/verdict.json', 'run.json']

/**
 * Writes a project, a signing key, and one zip file for each of the `count` nights up to 30
 * September 2026 into `home`. The nights differ only in their dates.
 * @returns the paths, each night's `day` and `zip` with the newest first, and the size of one night
 */
export async function writeNights(home: string, count: number) {
  const [key, signers] = [join(home, 'key'), join(home, 'allowed_signers')]
  execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', key])
  writeFileSync(signers, `ci@example.com ${readFileSync(`${key}.pub`)}`)
  // The records were made with this timing.
  const server = { raft: { 'performance-multiplier': 1 } }
  const project = writeProject(home, { server, ...NIGHTLY_QUARTER.project })
  const run = await writeLastNight(home, project, key)
  const dated = DATED.flatMap((pattern) => globSync(pattern, { cwd: run }))
  const texts = new Map(dated.map((name) => [name, readFileSync(join(run, name), 'utf8')]))
  const files = listRegularFiles(run)
  const constant = files.filter((name) => !texts.has(name) && !name.startsWith('SHA256SUMS'))
  // To compress each night's histories again would take most of the time.
  const deflated = new Map(constant.map((name) => [name, deflate(join(run, name))]))
  const nights = Array.from({ length: count }, (_, i) => {
    const day = new Date(Date.parse(LAST_DAY) - i * hours(24)).toISOString().slice(0, 10)
    moveToDay(run, texts, day)
    signList(run, 'operator', key)
    const zip = join(home, `${day}.zip`)
    const members = files.map((name) => ({
      name,
      ...(deflated.get(name) ?? deflate(join(run, name))),
    }))
    writeFileSync(zip, buildZip(members))
    return { day, zip }
  })
  const nightBytes = files.reduce((sum, name) => sum + statSync(join(run, name)).size, 0)
  return { project, key, signers, nights, nightBytes }
}

/** Writes and signs one run, and returns its folder. */
async function writeLastNight(home: string, project: string, key: string): Promise<string> {
  const startOf = (i: number) =>
    new Date(Date.parse(LAST_DAY) + hours(2) + minutes(5 * i)).toISOString()
  const proofs = await listProofs(loadProject(project), PLANNERS)
  const setup = proofs.find(({ name }) => name === 'leader-crash')?.setup
  const records = [
    await replay('restore', startOf(0), project),
    await replay('nightly failover', startOf(1), project),
    ...OTHER_RECORDS.map((name, i) => {
      const record = startedAt(startOf(i + 2), readKeptRun(name))
      // Under its own name, a record of another project would count against the two above.
      return { ...record, plan: { ...record.plan, name: `night:${name}`, setup } }
    }),
  ]
  const run = writeRun(join(home, 'night'), records, { suite: 'nightly' })
  const signed = join(home, 'signed')
  mkdirSync(signed)
  await extract(
    join(import.meta.dirname, '../../fixtures/signed/1.0.0/drill.tar.gz'),
    'tar.gz',
    signed,
  )
  for (const { plan, folder: name } of readAttempts(run, KINDS)) {
    const folder = join(run, name)
    const { history = [] } = records.find((each) => each.plan.name === plan.name) ?? {}
    cpSync(join(signed, 'full-restore/logs'), join(folder, 'logs'), { recursive: true })
    const lines = history.flatMap(listLines).map((line) => `${JSON.stringify(line)}\n`)
    writeFileSync(join(folder, 'history.jsonl'), lines.join(''))
  }
  await signRun(run, KINDS, { key, role: 'operator', name: SIGNER })
  return run
}

/** A kept record has only the later of the two lines that a real history has for each write. */
function listLines(operation: Operation): readonly Operation[] {
  if (operation.f !== 'write') return [operation]
  const unanswered = { end: undefined, status: undefined, version: undefined, nodeId: undefined }
  return [{ ...operation, ...unanswered, outcome: 'unknown' }, operation]
}

/** @param texts the files of the last night that have a date, by name */
function moveToDay(run: string, texts: ReadonlyMap<string, string>, day: string): void {
  for (const [name, text] of texts) {
    const moved = text
      .replaceAll(`${LAST_DAY}T`, `${day}T`)
      .replaceAll(/\d{8}(?=T\d{6}Z-nightly)/g, day.replaceAll('-', ''))
      .replace(/(?<="type":"plan".*"sha256":")\w+/, () => hashPlan(join(run, name, '..')))
    writeFileSync(join(run, name), moved)
  }
}

function deflate(path: string) {
  const bytes = readFileSync(path)
  return { size: bytes.length, crc: crc32(bytes), packed: deflateRawSync(bytes) }
}

function buildZip(members: readonly (ReturnType<typeof deflate> & { name: string })[]): Buffer {
  const chunks: Uint8Array[] = []
  const zip = new Zip((error, chunk) => {
    if (error) throw error
    chunks.push(chunk)
  })
  for (const { name, size, crc, packed } of members) {
    const member: ZipInputFile = { filename: name, size, crc, compression: 8 }
    zip.add(member)
    member.ondata?.(null, packed, true)
  }
  zip.end()
  return Buffer.concat(chunks)
}
