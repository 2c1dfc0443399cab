import { mkdtempSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { checkRecord } from '../../tests/support/check-record.ts'
import { readKeptRun } from '../../tests/support/kept-run.ts'
import { writeRun } from '../../tests/support/write-run.ts'
import { SNAPSHOT_TEST } from '../backup/kinds.ts'
import type { SnapshotPlan } from '../backup/record/plan.ts'
import { DRILL } from '../drill/kind.ts'
import type { Plan } from '../drill/record/plan.ts'
import { readUserConfig } from '../project/user-config.ts'
import type { RunHeader } from '../verdict/record/run-header.ts'
import { compareWithLastPass } from './last-pass.ts'

type Night = {
  readonly holds?: boolean
  readonly plan?: Partial<Plan>
  readonly header?: Partial<RunHeader>
  readonly config?: string
}

/** Writes a run for each night, and compares the last one with the others. */
function compare(nights: readonly Night[], damage = (_: string) => {}) {
  const out = mkdtempSync(join(tmpdir(), 'last-pass-'))
  onTestFinished(() => rmSync(out, { recursive: true }))
  const runs = nights.map(({ holds = true, header, config = '', ...night }, i) => {
    const record = checkRecord('a', { holds })
    const text = `storage "raft" { path = "/data" }\nlistener "tcp" {}\n${config}`
    const cluster = { ...record.plan.cluster, config: readUserConfig(text, 'vault.hcl') }
    const plan = { ...record.plan, cluster, ...night.plan }
    return writeRun(out, [{ ...record, plan }], { suite: `night-${i}`, ...header })
  })
  damage(runs.at(-2) ?? '')
  return compareWithLastPass(join(runs.at(-1) ?? '', 'a'), DRILL)
}

const failover = (withinMs: number): Night => ({
  plan: {
    objectives: [{ id: 'failover', kind: 'recovery', withinMs, includesManualSteps: false }],
  },
})
const shop = (value: string): Night => ({ plan: { setup: [{ part: 'application shop', value }] } })

test.each<[string, Night, Night, unknown[]]>([
  ['nothing', {}, {}, []],
  [
    'a setting, with its line',
    { config: 'ui = true' },
    { config: '\nui = false' },
    ['- vault.hcl:3: ui = true', '+ vault.hcl:4: ui = false'],
  ],
  [
    'the number of further settings',
    {},
    { config: 'a = 1\nb = 2\nc = 3\nd = 4\ne = 5' },
    [...Array(3).fill(expect.any(String)), '+ 2 more lines'],
  ],
  ['no secret', { config: 'token = "one"' }, { config: 'token = "two"' }, []],
  ['a new limit', {}, failover(500), [expect.stringMatching(/ limit: none → 500 ms$/)]],
  [
    'another release to upgrade to',
    { header: { settings: { upgradeTo: '2.0.1' } } },
    { header: { settings: { upgradeTo: '2.1.0' } } },
    ['--upgrade-to: 2.0.1 → 2.1.0'],
  ],
  [
    'no scenario file that only one of the runs has loaded',
    { header: { inputs: { 'a.scenario.ts': '1', 'b.scenario.ts': '1', 'b.md': '1' } } },
    { header: { inputs: { 'a.scenario.ts': '2', 'c.scenario.ts': '1' } } },
    ['files: a.scenario.ts, b.md'],
  ],
  ['an application', shop('sha256:1'), shop('sha256:2'), ['application shop: changed']],
  [
    "the user's commit and files",
    { header: { projectCommit: 'a'.repeat(40), inputs: { 'a.md': '1', 'b.md': '1' } } },
    { header: { projectCommit: 'b'.repeat(40), inputs: { 'a.md': '2', 'b.md': '1' } } },
    ['your commit: aaaaaaaaaa → bbbbbbbbbb', 'files: a.md'],
  ],
])('the comparison with the last pass names %s', (_, before, now, changes) => {
  expect(compare([before, now])).toMatchObject({ changes })
})

test.each<[string, Night]>([
  ['a failure', { holds: false }],
  ['a pass of the other product', { plan: { product: 'vault' } }],
  ['a pass on another target', { header: { settings: { on: 'kubernetes' } } }],
  ['a pass on another cluster', { header: { settings: { cluster: 'staging' } } }],
  ['a pass of another project', { header: { settings: { project: 'other/vault-drill.yaml' } } }],
])('%s is not the last pass', (_, between) => {
  expect(compare([{}, {}, between, {}])).toMatchObject({ run: expect.stringMatching(/night-1$/) })
  expect(compare([between, {}])).toBeUndefined()
})

test('an unreadable run is skipped', () => {
  const found = compare([{}, {}, {}], (run) => writeFileSync(join(run, 'run.json'), '{'))
  expect(found).toMatchObject({ run: expect.stringMatching(/night-0$/) })
})

test('an older pass in a renamed folder is not the last one', () => {
  const rename = (run: string) => {
    const [oldest = ''] = readdirSync(dirname(run)).sort()
    renameSync(join(dirname(run), oldest), join(dirname(run), 'evidence-1'))
  }
  expect(compare([{}, {}, {}], rename)).toMatchObject({ run: expect.stringMatching(/night-1$/) })
})

test('a damaged backup is the only change, although its plan has no version and no limits', () => {
  const out = mkdtempSync(join(tmpdir(), 'last-pass-'))
  onTestFinished(() => rmSync(out, { recursive: true }))
  const record = readKeptRun<SnapshotPlan>('snapshot-test-with-token')
  const { backup, objectives, name } = record.plan
  const damaged = {
    version: '',
    objectives: objectives.slice(0, 1),
    backup: { ...backup, name: 'new.snap' },
  }
  const [, run = ''] = [{}, damaged].map((change, i) => {
    const changed = { ...record, plan: { ...record.plan, ...change } }
    return writeRun(out, [changed as never], { suite: `night-${i}` })
  })
  expect(compareWithLastPass(join(run, name), SNAPSHOT_TEST)).toMatchObject({
    changes: [
      expect.stringContaining(`- backup: ${backup.name}`),
      expect.stringContaining('+ backup: new.snap'),
    ],
  })
})
