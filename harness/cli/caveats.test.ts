import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, describe, expect, test } from 'vitest'
import { checkRecord } from '../../tests/support/check-record.ts'
import { readKeptRun } from '../../tests/support/kept-run.ts'
import { writeRun } from '../../tests/support/write-run.ts'
import { DRILL } from '../drill/kind.ts'
import { renderPages } from '../evidence/sign.ts'
import { collectCaveats, readRun } from '../report/read-run.ts'
import {
  type Caveat,
  type CaveatOrDoubt,
  describeCaveat,
  findCaveats,
  isSetup,
  listHeadlinePhrases,
  QUICK_RUN,
} from '../verdict/caveats.ts'
import { judgeRecord } from '../verdict/judge/judge.ts'
import { KINDS } from './kinds.ts'
import { describeSummary } from './print-summary.ts'
import { describeVerdict } from './print-verdict.ts'

type CaveatCode = CaveatOrDoubt['code']
type Example<Code extends CaveatCode> = readonly [data: Omit<Caveat<Code>, 'code'>, shows: string]

const SETTING = { file: 'vault.hcl', setting: 'a', written: 'theirs', used: 'ours' }

/** The type demands an example for every code. */
const EXAMPLES: { readonly [Code in CaveatCode]: Example<Code> } = {
  doubt: [{ reason: 'clock-set', text: 'the clock jumped' }, 'The clock jumped.'],
  'not-checked': [{ what: 'the disk', why: 'no shell' }, 'The disk was not checked: no shell.'],
  'older-format': [{ check: 'stale-reads' }, 'too old to show whether only standbys'],
  'judged-from-outside': [{ programs: ['./backup.sh'] }, './backup.sh'],
  substitution: [{ written: '<token>', executed: 'a|b' }, '<token> → a|b'],
  replacement: [{ ...SETTING, reason: 'seal' }, 'theirs → ours'],
  'not-tested': [{ features: ['mutual TLS'] }, 'parts of your setup: mutual TLS'],
  'manual-steps-skipped': [{ steps: 2 }, 'skipped 2 manual steps'],
  quick: [{}, 'a short wait for probes, so it is no evidence'],
  target: [{ text: 'the chart is built in' }, 'The chart is built in.'],
  'built-in-procedure': [{ name: 'backup', project: 'a.yaml' }, 'no procedure for backup'],
  'ssh-not-throttled': [{}, 'not to ssh, scp or a pod'],
  'policies-unused': [{ names: ['app'] }, 'servers accept your policies app'],
  'built-in-config': [{ multiplier: 1, autopilotMs: 500 }, "= 1 (Vault's default is 5)"],
  'built-in-telemetry': [{}, 'serve metrics without a token'],
  'built-in-generate-root': [{}, 'allow generate-root without a token'],
  chart: [{ chart: 'vault-0.31.0' }, 'installed your Helm chart vault-0.31.0'],
  'postcondition-not-checked': [{ procedure: 'a', title: 'b', why: 'c' }, 'not check that b: c'],
  'backup-checked-by-restore': [{ why: 'encrypted' }, 'has checked the backup: encrypted'],
  'retention-not-checked': [{ why: 'no date' }, 'retention was not checked: no date'],
  'no-provisioning-time': [{}, 'does not include the provisioning'],
  'rpo-assumed': [{}, 'assumes the backup schedule'],
  'no-credit': [{}, 'could have repaired a fault without the procedure'],
  'fault-healed': [
    { fault: 'kill a', afterMs: 3000, by: 'vault-drill' },
    'ended "kill a" after 3 s',
  ],
  'fault-ended': [{ fault: 'kill a', afterMs: 4000 }, 'while the clients were served'],
  'procedure-failed': [{ procedure: 'start.md', number: 2 }, 'start.md stopped at its step 2'],
  'recovered-before-repair': [{ step: 2, text: 'leader killed' }, 'passed before the repair'],
  'worked-around': [{ text: 'the policy shop' }, 'has done to the policy shop'],
  'k6-exceptions': [
    { exceptions: 2, text: 'TypeError' },
    'threw 2 exceptions outside of an outage',
  ],
  'k6-checks': [{ failures: 3, text: 'is right' }, 'without a threshold failed: is right'],
  'little-data': [{}, 'restored Vault was nearly empty'],
  'root-token': [{}, 'a wrong policy or an expired token'],
  accepted: [{ key: 'only-on-node', text: 'a', why: 'NFS' }, 'accepts that: NFS'],
  'backups-lost': [{ claims: ['snapshots'] }, 'which were in the claim snapshots'],
  'application-without-outage': [{ name: 'shop' }, 'how shop recovers'],
  'application-not-run': [{ name: 'shop', why: 'no image' }, 'did not run: no image'],
  'no-application-after-backup': [{}, 'issued after the backup not tested'],
  'outage-shortened': [{ assumedMs: 240_000 }, 'RTO includes 4 min of assumed time'],
  'old-credentials': [{ names: ['shop'] }, 'credentials of shop were in the backup'],
  'deployment-stub': [{}, 'your deployment tool'],
  'keys-not-checked': [{ keys: ['backups.copy'], why: 'no listing' }, 'not checked backups.copy'],
  'secrets-not-read': [
    { unread: 40, stored: 42, isDenied: true, mounts: 'kv/' },
    '42 secrets not read: they are in kv/, and the token',
  ],
  'unsealing-only': [{}, 'has read none of its data'],
  'entries-not-read': [{}, 'may not read the storage'],
  'namespace-sealed': [{ name: 'tenant/' }, 'also needs its key shares'],
  'external-systems': [{ mounts: 'aws/' }, 'systems of aws/ were not checked'],
  'project-differs': [
    { key: 'data', real: '5 voters', drilled: '3 voters' },
    'backed-up cluster has 5 voters',
  ],
  'no-client-request': [{}, 'did not log in or read'],
  'entrypoint-not-tested': [{}, 'the privileges of your container'],
  'mounts-not-checked': [
    { mounts: 2, upgrade: '2.1', why: 'a/' },
    '2.1, 2 mounts not fully checked: a/',
  ],
  'policies-not-checked': [{ unparsed: 1, stored: 2 }, '1 of 2 policies not checked'],
  'period-not-covered': [{ coveredMs: 60_000, periodMs: 1e6 }, 'cover only 1 min'],
  'arrival-unknown': [{ files: 9 }, 'copied in bulk'],
  'series-stopped': [{ pattern: 'prod', ageMs: 1000 }, 'snapshot named prod'],
  'files-read': [{ role: 'copy', location: 'b', files: 3, ignored: 0, valid: 1 }, '3 backup files'],
  'file-times': [{ dated: 2, undated: 1, misdated: 0 }, 'from inside 2 snapshots'],
  'node-not-serving': [{ node: 'kv-a', state: 'sealed' }, 'kv-a was sealed'],
  'left-behind': [{ path: 'secret/a/' }, 'secret/a/ were not removed'],
  'live-cluster': [{ cluster: 'a', address: 'b', clusterId: 'c1' }, 'the cluster ID c1'],
  'watched-sandbox': [{}, 'no evidence for a real cluster'],
  'failed-probes': [{ text: '4 probes failed' }, '4 probes failed'],
  'actions-not-seen': [{}, 'did not record the actions'],
  'probe-rate': [{ perSecond: 2 }, '2 probes a second'],
  'nodes-not-seen': [{}, 'did not see the nodes'],
  'disaster-not-seen': [{ expects: 'failover' }, 'did not see the leader crash'],
  'version-at-start': [{}, 'version only at its start'],
}

const all = Object.entries(EXAMPLES).map(([code, [data, shows]]) => {
  return { code, caveat: { code, ...data } as CaveatOrDoubt, shows }
})
const MINOR = { code: 'replacement', ...SETTING, used: '/data', reason: 'path' } as const
const caveats = [...all.map(({ caveat }) => caveat), MINOR]

const out = mkdtempSync(join(tmpdir(), 'caveats-'))
afterAll(() => rmSync(out, { recursive: true }))

/** Renders a run whose scenarios have passed with all caveats. */
async function renderOutputs(names: readonly string[]): Promise<Record<string, string>> {
  const records = names.map((name) => checkRecord(name))
  const run = await readRun(writeRun(out, records), KINDS)
  const scenarios = run.scenarios.map((each) => ({
    ...each,
    verdict: { ...each.verdict, caveats, because: listHeadlinePhrases(caveats).join('; ') },
  }))
  const terminal = describeSummary({ ...run, scenarios }, { isVerbose: true }).join('\n')
  // The other kinds of run print one verdict.
  const ofVerdict = scenarios.flatMap(({ verdict }) => describeVerdict('a', verdict)).join('\n')
  return {
    // The last line has the result.
    terminal: terminal.slice(0, terminal.lastIndexOf('\n')),
    brief: describeSummary({ ...run, scenarios }).join('\n'),
    'terminal of a verdict': ofVerdict,
    ...(await renderPages({ ...run, scenarios })),
  }
}

const removeEscapes = (text: string): string =>
  text
    .replaceAll(/&#(\d+);/g, (_, code) => String.fromCodePoint(Number(code)))
    .replaceAll('\\', '')
    .replaceAll('\u00a0', ' ')

const removeFolded = (text: string): string =>
  text.replaceAll(/(<details(?![^>]* open>).*?<\/summary>).*?<\/details>/gs, '$1')

// With several scenarios, the HTML report closes those that passed.
describe.each([['a'], ['a', 'b', 'c', 'd']])('in run %#', async (...names) => {
  const { brief = '', ...outputs } = await renderOutputs(names)

  const phrases = listHeadlinePhrases(caveats)

  test.each(all)('--verbose shows $code once', ({ shows }) => {
    expect(outputs.terminal?.split(shows)).toHaveLength(2)
  })

  test('without --verbose, the terminal has the phrases in one line of each scenario, and no setup', () => {
    const own = phrases.filter((phrase) => phrase !== QUICK_RUN)
    const lines = brief.split('\n').filter((line) => own.every((phrase) => line.includes(phrase)))
    expect(lines).toHaveLength(names.length)
    expect(all.filter(({ caveat, shows }) => isSetup(caveat) && brief.includes(shows))).toEqual([])
  })

  test.each(['terminal of a verdict', 'report.html', 'report.md', 'junit.xml'])(
    '%s has the phrases in one line of each scenario',
    (format) => {
      const lines = removeEscapes(removeFolded(outputs[format] ?? ''))
        .toLowerCase()
        .split('\n')
      const beside = lines.filter((line) =>
        phrases.every((each) => line.includes(each.toLowerCase())),
      )
      expect(beside.length).toBeGreaterThanOrEqual(names.length)
    },
  )

  describe.each(['terminal', 'terminal of a verdict', 'report.html', 'report.md', 'junit.xml'])(
    '%s',
    (format) => {
      const output = outputs[format] ?? ''
      const [whole, visible] = [removeEscapes(output), removeEscapes(removeFolded(output))]

      test.each(all)('shows $code in the section of its kind', ({ caveat, shows }) => {
        const before = visible.slice(0, visible.lastIndexOf(shows))
        const title = before.match(/Caveats|What was tested/g)?.at(-1)
        expect(visible).toContain(shows)
        expect(title).toBe(isSetup(caveat) ? 'What was tested' : 'Caveats')
      })

      // JUnit cannot fold text, and the terminal refers to the report.
      test('only counts a minor override', () => {
        expect(visible).toContain('1 minor override')
        expect(visible.includes('theirs → /data')).toBe(format === 'junit.xml')
        expect(whole.includes('theirs → /data')).toBe(!format.startsWith('terminal'))
      })
    },
  )
})

test('the reason for a result is not counted as a caveat that the reader cannot find', async () => {
  const run = await readRun(writeRun(out, [readKeptRun('snapshot-test-without-keys')]), KINDS)
  const report = (await renderPages(run))['report.md']
  expect(report).toContain('it needs 3 keys')
  expect(report).not.toMatch(/caveat/i)
})

test('a failed drill has its caveats in the line of its result, and its doubts beside its reason', async () => {
  const run = await readRun(writeRun(out, [readKeptRun('script-stopped')]), KINDS)
  const lines = describeSummary(run)
  expect(lines).toContainEqual(expect.stringMatching(/FAILED.*; backup taken with the root token/))
  const doubts = findCaveats(collectCaveats(run.scenarios), 'doubt')
  expect(doubts).not.toEqual([])
  for (const each of doubts) expect(lines.join('\n')).toContain(`? ${describeCaveat(each)}`)
})

test.each(['full-restore', 'encrypted-restore', 'openbao-restore-overhead', 'bad-day'])(
  'the correct restore %s has at most one caveat beside its result',
  (name) =>
    expect(
      listHeadlinePhrases(judgeRecord(DRILL, readKeptRun(name)).caveats).length,
    ).toBeLessThanOrEqual(1),
)
