/**
 * Plays a quarter through the commands of the generated workflow, against a GitHub that keeps runs and
 * artifacts for 90 days. The team drills each Thursday. Kept records stand in for the servers.
 */

import { globSync, mkdirSync, mkdtempSync, readFileSync, utimesSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest'
import { parse } from 'yaml'
import { type CiApi, type CiJob, serveCiApi } from '../../../tests/support/ci-api.ts'
import { datedSnapshot } from '../../../tests/support/dated-snapshot.ts'
import { runGitHubJob, type Step } from '../../../tests/support/github-job.ts'
import { describeUser } from '../../../tests/support/ordinary-user.ts'
import { runShell } from '../../../tests/support/run-shell.ts'
import { type Replayed, replay, writeProject } from '../../../tests/support/write-quarter.ts'
import { writeRun } from '../../../tests/support/write-run.ts'
import { zipFolder, zipMatches } from '../../../tests/support/zip-files.ts'
import { extract } from '../../evidence/extract.ts'
import { signRun } from '../../evidence/sign.ts'
import { hours, minutes } from '../../lib/time.ts'
import { readRun } from '../../report/read-run.ts'
import { writeReport } from '../../report/report.ts'
import { KINDS } from '../kinds.ts'
import { CI_FILES } from './write-job.ts'

const home = mkdtempSync(join(tmpdir(), 'quarter-'))
const [backups, records] = [join(home, 'backups'), join(home, 'records')]
const PAGE = '# Restore\n\n```sh\nvault operator raft snapshot restore -force backup.snap\n```\n'

/** The snapshots are of another release than the kept drills. */
const ACCEPTED =
  '- { differences: [098e9da6], cause: An upgrade is planned, owner: Ada, due: done }'

/** The programs of a runner whose clock shows `NOW`. A drill only ends as its record did. */
const PROGRAMS = {
  npm: 'exit 0',
  date: `case "$*" in *-d\\ 2*) exec /bin/date "$@" ;; *-d*) exec /bin/date -u -d "$NOW $3" "$4" ;; esac
    exec /bin/date -d "$NOW" "$@"`,
  'vault-drill': `case $1 in
    run) exit "$(node -p 'require("./reports/latest/run.json").exitCode')" ;;
    images) exit 0 ;;
  esac
  exec node --import "${home}/clock.mjs" "$CHECKOUT/harness/cli.ts" "$@"`,
}
const CLOCK = `const shiftMs = Date.parse(process.env.NOW) - Date.now()
globalThis.Date = class extends Date {
  constructor(...given) { super(...(given.length > 0 ? given : [Date.now()])) }
  static now = () => super.now() + shiftMs
}`

const zips = new Map<string, Buffer>()
const api: CiApi = {
  runs: [],
  repository: { default_branch: 'trunk' },
  crons: [],
  createdAt: '2026-06-30T12:00:00Z',
  retentionDays: 90,
  readZip: (name) => zips.get(name) as Buffer,
}
const server = await serveCiApi(api)
const user = describeUser(home, (script, cwd, options) => {
  const PATH = `${home}/bin:${process.env.PATH}`
  const own = { PATH, NOW: new Date().toISOString(), GITHUB_REPOSITORY: 'acme/dr' }
  return runShell(script, cwd, { env: { ...options?.env, ...server.getEnv(), ...own } })
})
const commit = (message: string) =>
  user.shell(
    `git add -A; git -c user.name=Linus -c user.email=linus@example.com commit -qm '${message}'`,
  )
afterAll(() => {
  vi.useRealTimers()
  server[Symbol.dispose]()
  user[Symbol.dispose]()
})

/** Runs one job in a fresh checkout, and stores what it uploads. */
async function runJob(
  name: string,
  context: Record<string, string>,
  prepare?: () => Promise<unknown>,
) {
  await user.shell('git clean -qfdx')
  await prepare?.()
  const zip = `${name} ${Date.now()} ${zips.size}`
  async function act({ uses = '', with: given = {} }: Step): Promise<void> {
    const { name: artifact = '', path = '' } = given
    if (uses.includes('download-artifact')) {
      writeFileSync(join(home, 'artifact.zip'), zips.get(artifact) as Buffer)
      await extract(join(home, 'artifact.zip'), 'zip', join(user.project, path))
    }
    if (!uses.includes('upload-artifact') || artifact.startsWith('audit-')) return
    const patterns = path
      .trim()
      .split('\n')
      .map((each) => each.replaceAll(/^reports\/|\/$/g, ''))
    const packed = patterns[1]
      ? zipMatches(join(user.project, 'reports'), patterns)
      : zipFolder(join(user.project, path))
    zips.set(name === 'records' ? artifact : zip, packed)
  }
  const key = readFileSync(join(home, 'key'), 'utf8')
  const job = await runGitHubJob(user, name, { ...context, 'secrets.DRILL_SIGNING_KEY': key }, act)
  const ended = Object.values(job.commands)
  const conclusion = ended.every(({ status }) => status === 0) ? 'success' : 'failure'
  const printed = ended.map((each) => each.printed).join('')
  return { listed: { name, conclusion, zip } satisfies CiJob, printed, summary: job.summary }
}

function addRun(jobs: readonly CiJob[]): void {
  const number = (api.runs.at(-1)?.number ?? 0) + 1
  api.runs = [...api.runs, { number, at: new Date().toISOString(), jobs }]
}

const writeReplay = async (what: Replayed, out: string) =>
  writeRun(out, [await replay(what, new Date().toISOString(), user.project)], { suite: 'nightly' })

async function runNight(what: Replayed, measuresRpo: boolean) {
  const drill = await runJob('drill', {}, async () =>
    writeReport(await readRun(await writeReplay(what, join(user.project, 'reports')), KINDS)),
  )
  for (let i = 1; measuresRpo && i <= 14; i++) {
    const time = Date.now() - hours(i) + minutes(50)
    writeFileSync(join(backups, `${time}.snap`), datedSnapshot(time))
    utimesSync(join(backups, `${time}.snap`), time / 1000, time / 1000)
  }
  addRun([drill.listed, ...(measuresRpo ? [(await runJob('backups', {})).listed] : [])])
  return drill
}

async function runReport(context: Record<string, string>) {
  if (!zips.has('records')) await runJob('records', { 'vars.DRILL_RECORDS': records })
  const before = api.runs
  addRun([{ name: 'report', conclusion: null }])
  const report = await runJob('report', context)
  api.runs = before
  addRun([report.listed])
  return report
}

let red: Awaited<ReturnType<typeof runNight>>
let quarter: CiApi['runs']
let quarterly: Record<string, string>

beforeAll(async () => {
  vi.useFakeTimers({ toFake: ['Date'], now: Date.parse(api.createdAt) })
  for (const folder of ['bin', 'backups']) mkdirSync(join(home, folder))
  for (const [name, script] of Object.entries(PROGRAMS))
    writeFileSync(join(home, 'bin', name), `#!/bin/sh\n${script}\n`, { mode: 0o755 })
  writeFileSync(join(home, 'clock.mjs'), CLOCK)
  const written = writeProject(home, {
    server: { raft: { 'performance-multiplier': 1 } },
    backups: { every: '1h', location: backups, retention: '12h' },
    runbook: { procedures: { 'restore-cluster': 'DR.md' } },
    evidence: { standards: ['soc2'] },
    files: { 'DR.md': PAGE },
  })
  await runShell(`mv ${written} dr`, home)
  await user.shell(`git init -q; vault-drill init --ci github
    sed -i -e '/cron.* \\* \\* 0/d' -e 's/\\* \\* 1-6/* * 4/' ${CI_FILES.github}
    ssh-keygen -q -t ed25519 -N '' -f ../key; echo "ci@example.com $(cat ../key.pub)" > allowed_signers`)
  await commit('Add the job')
  const { on } = parse(readFileSync(join(user.project, CI_FILES.github), 'utf8'))
  api.crons = on.schedule.map(({ cron }: { cron: string }) => cron)
  quarterly = { 'github.event.schedule': api.crons[1] as string }

  for (let day = 1; day <= 92; day++) {
    const at = (time: string) =>
      vi.setSystemTime(Date.parse(`2026-06-30T${time}Z`) + hours(24 * day))
    at('03:17')
    // The red night is the one that GitHub has deleted by 1 October.
    if (day === 2) red = await runNight('failed restore', false)
    else if (day % 7 === 2) await runNight('restore', day === 86)
    if (day === 2) {
      writeFileSync(join(user.project, 'DR.md'), PAGE.replace('vault ', 'sleep 5\nvault '))
      const entry = (/^- runs:.*(\n .*)*/m.exec(red.printed)?.[0] ?? '')
        .replace(/cause:.*/, 'cause: The page did not wait for the node')
        .replace('owner:', 'owner: Linus')
        .replace(/due:.*/, 'due: done')
      writeFileSync(join(user.project, 'corrective-actions.yaml'), `${entry}\n${ACCEPTED}`)
      await commit('Wait for the node')
    }
    if (day === 20) {
      const signer = { key: join(home, 'key'), role: 'operator', name: 'ci@example.com' } as const
      await signRun(await writeReplay('snapshot', records), KINDS, signer)
    }
    at('07:43')
    if (day === 32 || day === 63) {
      const { listed, printed } = await runReport({
        'github.event.schedule': api.crons[2] as string,
      })
      expect(listed.conclusion, printed).toBe('success')
    }
  }
  vi.setSystemTime(Date.parse('2026-10-01T03:17Z'))
  await runNight('restore', false)
  vi.setSystemTime(Date.parse('2026-10-01T07:43Z'))
  quarter = api.runs
})

test('the red night prints the entry to add', () => {
  expect(red.listed.conclusion).toBe('failure')
  for (const text of [red.printed, red.summary])
    expect(text).toContain('- runs: [20260702T031700Z-nightly]')
})

test('the quarter is green, and another installation verifies its archive', async () => {
  api.runs = quarter
  const { listed, printed } = await runReport(quarterly)
  expect(listed.conclusion, printed).toBe('success')
  expect(printed).toMatch(/RPO: met.*longest gap between the real backups/s)
  expect(printed).toContain('Restore of the real backup: met')
  expect(printed).toContain('Findings: 1 closed')
  const verified = await user.shell(`mkdir ../other; cd ../other
    cp -r "$CHECKOUT"/{package.json,harness,scenarios,runbook,compose} .; ln -s "$CHECKOUT/node_modules" .
    echo '{ "commit": "0123456789", "isChanged": false }' > version.json; cp ../dr/allowed_signers .
    tar -tzf ../dr/reports/audit.tar.gz | grep /corrective-actions.yaml
    TMPDIR=$PWD node harness/cli.ts evidence verify ../dr/reports/audit.tar.gz --signers allowed_signers`)
  expect(verified).toMatch(/All \d requirements are met.*derives the same results/s)
  const page = readFileSync(/^report (.*)/m.exec(verified)?.[1] ?? '', 'utf8')
  const hash = (await user.shell('git rev-parse HEAD')).slice(0, 10)
  expect(page).toMatch(
    new RegExp(`did not wait for the node.*commit ${hash} by Linus.*not verified`),
  )
  expect(page).toContain('evidence for 2 of 2 clauses')
})

test('without the entry, the report is red', async () => {
  api.runs = quarter
  await user.shell('git rm -q corrective-actions.yaml')
  const { listed, printed } = await runReport({ 'inputs.start': 'report of the last quarter' })
  await user.shell('git checkout -q HEAD corrective-actions.yaml')
  expect(listed.conclusion).toBe('failure')
  expect(printed).toMatch(/✗ Failures are corrected.*- runs: \[20260702T031700Z-nightly]/s)
})

test('with the red night lost, the report is red', async () => {
  api.runs = quarter.map((run) => ({
    ...run,
    jobs: run.jobs.map((job) => (job.name === 'report' ? { ...job, zip: undefined } : job)),
  }))
  const { listed, printed } = await runReport(quarterly)
  expect(listed.conclusion).toBe('failure')
  expect(printed).toMatch(/✗ Nights are accounted for: not met\n +2 Jul 2026/)
})

test('the job for GitLab, which keeps its artifacts, reports the same quarter', async () => {
  Object.assign(api, { runs: quarter, retentionDays: 400 })
  onTestFinished(() => void Object.assign(api, { retentionDays: 90, jobFile: undefined }))
  await user.shell(`git clean -qfdx; vault-drill init --ci gitlab
    sed -i 's/17 3 \\* \\* \\*/17 3 * * 4/' ${CI_FILES.gitlab}`)
  api.jobFile = readFileSync(join(user.project, CI_FILES.gitlab), 'utf8')
  const jobs = parse(api.jobFile)
  const script = ['records', 'report'].flatMap((name) => jobs[`vault-drill-${name}`].script)
  const DRILL_SIGNING_KEY = readFileSync(join(home, 'key'), 'utf8')
  const own = { CI_PROJECT_PATH: 'acme/dr', DRILL_REPORT: '1', DRILL_RECORDS: records }
  const env = { ...jobs['.vault-drill'].variables, ...own, DRILL_SIGNING_KEY }
  expect(await user.shell(script.join('\n'), { env })).toMatch(
    /2026-07-01 to 2026-09-30.*1 closed.*All 7 requirements are met/s,
  )
})

test('the next quarter keeps of this one only the newest backup, and a failure that is still open', async () => {
  const countRuns = () => globSync('reports/evidence-*', { cwd: user.project }).length
  api.runs = quarter
  await runReport(quarterly)
  expect(countRuns()).toBe(15)
  vi.setSystemTime(Date.parse('2026-12-01T07:43Z'))
  await runReport({ 'github.event.schedule': api.crons[2] as string })
  const december = api.runs
  vi.setSystemTime(Date.parse('2027-01-01T07:43Z'))
  await user.shell('git rm -q corrective-actions.yaml')
  expect((await runReport(quarterly)).printed).toContain(
    'explains the run 20260702T031700Z-nightly',
  )
  expect(countRuns()).toBe(3)
  await user.shell('git checkout -q HEAD corrective-actions.yaml')
  api.runs = december
  await runReport(quarterly)
  expect(countRuns()).toBe(2)
})
