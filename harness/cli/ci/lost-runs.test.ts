/** Removing an artifact or a run from the CI system never turns a red report green. */

import { execFileSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import * as fc from 'fast-check'
import { afterAll, afterEach, expect, test, vi } from 'vitest'
import { callDrill } from '../../../tests/support/call-drill.ts'
import { checkRecord } from '../../../tests/support/check-record.ts'
import { type CiApi, type CiRun, serveCiApi } from '../../../tests/support/ci-api.ts'
import { writeRun } from '../../../tests/support/write-run.ts'
import { zipFolder } from '../../../tests/support/zip-files.ts'
import { buildAudit } from '../../evidence/audit.ts'
import { readCollections } from '../../evidence/collection.ts'
import type { Entry } from '../../evidence/entries.ts'
import { signRun } from '../../evidence/sign.ts'
import { type VerifiedRun, verifyRun } from '../../evidence/verify.ts'
import { KINDS } from '../kinds.ts'

const home = mkdtempSync(join(tmpdir(), 'lost-runs-'))
const signers = join(home, 'signers')
for (const name of ['ci', 'other'])
  execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', join(home, name)])
writeFileSync(signers, `ci@example.com ${readFileSync(join(home, 'ci.pub'))}`)

/** The nights of 1 to 6 July. The first two are before the period, and expire before the report. */
const DAYS = [1, 2, 3, 4, 5, 6]
const PERIOD = { since: '2026-07-03', until: '2026-07-06' }
/** The job of a run with another key succeeds, and the run makes the report red. */
const STORIES = ['passed', 'failed', 'other key'] as const

const zips = new Map<string, Buffer>()
const verified = new Map<string, VerifiedRun>()
const getId = (story: string, hour: string) => `${story} ${hour}`
const ids = new Map<string, string>()
for (const hour of [...DAYS.map((day) => `0${day}T03`), '05T12']) {
  for (const story of STORIES) {
    const started = `2026-07-${hour}:30:00.000Z`
    const record = checkRecord('one', { holds: story !== 'failed', started })
    const folder = writeRun(mkdtempSync(`${home}/`), [record], { suite: `${story[0]}${hour}` })
    const key = join(home, story === 'other key' ? 'other' : 'ci')
    await signRun(folder, KINDS, { key, role: 'operator', name: 'ci@example.com' })
    zips.set(getId(story, hour), zipFolder(folder))
    verified.set(basename(folder), await verifyRun(folder, KINDS, { signers }))
    ids.set(getId(story, hour), basename(folder))
  }
}

const api: CiApi = {
  runs: [],
  repository: { default_branch: 'trunk' },
  crons: ['17 3 * * *'],
  createdAt: '2026-06-30T12:00:00Z',
  readZip: (name) => zips.get(name) as Buffer,
}
const server = await serveCiApi(api)
afterAll(() => {
  server[Symbol.dispose]()
  rmSync(home, { recursive: true })
})
afterEach(() => void vi.useRealTimers())

async function collect(service: string, since: string, now: string, runs: readonly CiRun[]) {
  vi.setSystemTime(Date.parse(now))
  api.runs = runs
  const out = mkdtempSync(`${home}/`)
  const args = ['evidence', 'collect', `${service}:acme/dr`, '--since', since, '--out', out]
  expect(await callDrill(args, server.getEnv())).toMatchObject({ status: 0 })
  return out
}

const POLICY = { standards: [], proofs: [], demands: [], forStandards: [], untested: [] }

function audit(out: string, explained: readonly string[]) {
  const collections = readCollections(out)
  // Each of these runs was verified above.
  const drills = collections
    .flatMap(({ expected }) => expected.filter(({ problem }) => !problem))
    .map(({ folder = '' }) => {
      const { id } = JSON.parse(readFileSync(join(out, folder, 'run.json'), 'utf8'))
      const drill = verified.get(id) as VerifiedRun
      return { ...drill, run: { ...drill.run, folder: join(out, folder) } }
    })
  const texts = { place: '', cause: 'A full disk', action: '', owner: 'Ada', due: 'done' }
  const entries: Entry[] = [{ ...texts, runs: explained, differences: [] }]
  return buildAudit(drills, POLICY, PERIOD, { collections, entries })
}

const STORY = fc.constantFrom<string>('passed', 'passed', 'passed', 'failed', 'failed', 'other key')
const LOSSES = ['artifact', 'expiry', 'run'] as const
type Loss = { index: number; what: (typeof LOSSES)[number] }
const LOSS = fc.record<Loss>({ index: fc.nat(20), what: fc.constantFrom(...LOSSES) })

type Quarter = { stories: string[]; isExplained: boolean[]; earlier: Loss[]; loss: Loss }

/** Returns quarters with one unexplained failure, which each lose the run at `index` in one way. */
const loseOnlyFailure = (failed: number, index: number): [Quarter][] =>
  LOSSES.map((what) => {
    const stories = Array<string>(7).fill('passed').with(failed, 'failed')
    return [{ stories, isExplained: Array(9).fill(false), earlier: [], loss: { index, what } }]
  })

function remove(runs: readonly CiRun[], { index, what }: Loss): readonly CiRun[] {
  return runs.flatMap((run, i) => {
    // The last run is the report's own.
    if (i !== index % (runs.length - 1)) return run
    const change = what === 'expiry' ? ({ state: 'expired' } as const) : { zip: undefined }
    return what === 'run' ? [] : { ...run, jobs: run.jobs.map((job) => ({ ...job, ...change })) }
  })
}

test.for(['github', 'gitlab'])('on %s, no loss turns a red report green', async (service) => {
  vi.useFakeTimers({ toFake: ['Date'] })
  const seen = { red: 0, green: 0 }
  const QUARTER = fc.record<Quarter>({
    stories: fc.array(STORY, { minLength: 7, maxLength: 7 }),
    /** The runs whose failures and gaps the team has explained. */
    isExplained: fc.array(fc.constantFrom(true, true, true, false), { minLength: 9, maxLength: 9 }),
    earlier: fc.array(LOSS, { maxLength: 2 }),
    loss: LOSS,
  })
  const check = fc.asyncProperty(QUARTER, async ({ stories, isExplained, earlier, loss }) => {
    const isGitHub = service === 'github'
    const toRun = (hour: string, i: number) => {
      const story = stories[i] as string
      const job = {
        zip: getId(story, hour),
        conclusion: story === 'failed' ? 'failure' : 'success',
      }
      return { at: `2026-07-${hour}:20:00Z`, jobs: [job] }
    }
    const nights = DAYS.map((day, i) => toRun(`0${day}T03`, i))
    const byHand = { ...toRun('05T12', 6), event: 'workflow_dispatch', comparison: 'identical' }
    const monthly = { at: '2026-07-03T20:00:00Z', jobs: [{ name: 'report', zip: 'bundle' }] }
    const report = { at: '2026-07-07T01:00:00Z', jobs: [{ name: 'report', conclusion: null }] }
    let runs: readonly CiRun[] = [...nights, ...(isGitHub ? [byHand, monthly] : []), report]
      .sort((a, b) => a.at.localeCompare(b.at))
      .map((run, i) => ({ ...run, number: i + 1 }))
    if (isGitHub) {
      zips.set(
        'bundle',
        zipFolder(await collect(service, '2026-07-01', monthly.at, runs.slice(0, 3))),
      )
      runs = runs.slice(2)
    }
    runs = earlier.reduce(remove, runs)
    const since = isGitHub ? PERIOD.since : '2026-07-01'
    const before = await collect(service, since, report.at, runs)
    const failed = [...nights, byHand].map(({ jobs }) => ids.get(jobs[0]?.zip ?? '') as string)
    const gaps = audit(before, []).gaps.map(({ id }) => id)
    const explained = [failed, gaps].flatMap((each) =>
      each.filter((_, i) => isExplained[i] ?? true),
    )
    const { isMet } = audit(before, explained)
    seen[isMet ? 'green' : 'red']++
    if (isMet) return
    const after = await collect(service, since, report.at, remove(runs, loss))
    expect(audit(after, explained).isMet).toBe(false)
  })
  // Chance rarely removes the only failure: that of a night, of a run by hand, or in the bundle.
  const examples =
    service === 'github'
      ? [...loseOnlyFailure(3, 2), ...loseOnlyFailure(6, 4), ...loseOnlyFailure(0, 1)]
      : [0, 3, 5].flatMap((night) => loseOnlyFailure(night, night))
  const numRuns = examples.length + Number(process.env.FUZZ_RUNS ?? 60)
  await fc.assert(check, { examples, seed: 163, numRuns })
  expect(Math.min(seen.red, seen.green)).toBeGreaterThan(3)
})
