import { execFile } from 'node:child_process'
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect, onTestFinished, test } from 'vitest'
import { readProcedure } from './procedure.ts'

/**
 * Keeps names instead of objects. It starts no program: the job runs 17,000 times. Once it is
 * unset, `EPOCHSECONDS` is a usual variable, so the clock of the job is the test's.
 */
const AWS = `
aws() {
  case $2 in
    head-object) TZ=UTC printf '%(%F %T)TZ' $EPOCHSECONDS ;;
    list-objects-v2) echo -n "$names" ;;
    delete-objects) for key in \${6//[^a-z0-9.-]/ }; do names=\${names/$key$'\\n'/}; done ;;
  esac
}`

const RUNBOOK = join(import.meta.dirname, '../../runbook')
const DAY_MS = 86_400_000
const START = Date.UTC(2026, 0, 1, 2)

/** `20260102-020000` */
const nameOf = (ms: number) =>
  new Date(ms)
    .toISOString()
    .replaceAll(/[-:]|\..*/g, '')
    .replace('T', '-')

const lines = (times: readonly number[]) =>
  times.map((time) => `${nameOf(time)} ${time / 1000}\n`).join('')

/**
 * Runs step 4 of the procedure `backup` after each backup, and returns what is left.
 * @param before backups that earlier runs have left
 */
async function typeJob(before: readonly number[], times: readonly number[]) {
  const home = mkdtempSync(join(tmpdir(), 'backup-job-'))
  onTestFinished(() => rmSync(home, { recursive: true }))
  cpSync(RUNBOOK, join(home, 'runbook'), { recursive: true })
  const lib = join(home, 'runbook/lib.sh')
  writeFileSync(lib, readFileSync(lib, 'utf8').replace('=/var/vault/backups', `=${home}/copies`))
  writeFileSync(join(home, 'before'), lines(before))
  writeFileSync(join(home, 'times'), lines(times))
  const procedure = readProcedure(join(RUNBOOK, 'backup.md'))
  const [block] = procedure.steps.find(({ title }) => title.startsWith('Delete'))?.blocks ?? []
  const script = `. ~/runbook/lib.sh backup; ${AWS}
    unset EPOCHSECONDS; touch backup.snap
    while read -r time _; do
      names+=vault-snapshot-$time.snap$'\\n'; touch "$copies/$time.snap"
    done < ~/before
    while read -r time EPOCHSECONDS; do
      stored=vault-snapshot-$time.snap
      names+=$stored$'\\n'
      ${block}
    done < ~/times > ~/printed 2>&1
    grep -v 'old backups are deleted' ~/printed
    echo "$(ls "$copies" | wc -l) copies"; echo -n "$names"`
  const env = { ...process.env, HOME: home }
  const { stdout } = await promisify(execFile)('bash', ['-c', script], { env })
  return stdout.trim().split('\n')
}

/** What the procedure has to keep on this host and in the bucket, after the last of these backups. */
function kept(times: readonly number[]) {
  const now = times.at(-1) ?? START
  /** The first backup of each day or month, by the beginning of its name. */
  const firstOf = (length: number) =>
    new Map(times.toReversed().map((time) => [nameOf(time).slice(0, length), time]))
  const [days, months] = [firstOf(8), firstOf(6)]
  const isNew = (time: number) => now - time < 7 * DAY_MS
  const stored = times.filter((time) => {
    const age = (now - time) / DAY_MS
    const isFirstOfDay = days.get(nameOf(time).slice(0, 8)) === time
    const isFirstOfMonth = months.get(nameOf(time).slice(0, 6)) === time
    return isNew(time) || (age <= 90 && isFirstOfDay) || (age <= 365 && isFirstOfMonth)
  })
  return { copies: Math.min(3, times.filter(isNew).length), stored }
}

/** Parts of the 400 days, which run at the same time. Each begins with what has to be left. */
const PARTS = 8

test.each([
  ['once a day', DAY_MS],
  ['every half an hour', DAY_MS / 48],
])(
  '400 days, %s: the job keeps what its retention policy says, in spite of pauses',
  async (_, every) => {
    const all = Array.from({ length: (400 * DAY_MS) / every }, (_, i) => START + i * every)
    const days = (time: number) => Math.floor((time - START) / DAY_MS)
    const times = all.filter((time) => {
      const isPause = days(time) >= 240 && days(time) < 254
      return days(time) % 11 !== 5 && !isPause
    })
    const shards = Array.from({ length: PARTS }, async (_, i) => {
      const [from, to] = [i, i + 1].map((part) => Math.round((times.length * part) / PARTS))
      const { copies, stored } = kept(times.slice(0, to))
      const printed = await typeJob(kept(times.slice(0, from)).stored, times.slice(from, to))
      expect(printed).toEqual([
        `${copies} copies`,
        ...stored.map((time) => `vault-snapshot-${nameOf(time)}.snap`),
      ])
    })
    await Promise.all(shards)
  },
)
