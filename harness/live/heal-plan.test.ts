import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { planHeal } from './heal-plan.ts'
import type { HostState } from './ssh/types.ts'

const OLD = { drill: 'drill-1', folder: '/old', clusterId: 'ours', bytes: 1e9, freeBytes: 2e9 }

type Host = Partial<HostState>

const lost: Host = { health: 'stopped', data: 'none', oldData: OLD }
const repaired = (health: HostState['health']): Host => ({ health, oldData: OLD })
const rolledBack = (health: HostState['health']): Host => ({ health, data: 'old', oldData: OLD })
const untouched = (health: HostState['health']): Host => ({ health })

function plan(changes: readonly Host[], oldData = false, failures: readonly string[] = []) {
  const hosts = changes.map((host, i): HostState => {
    return {
      node: 'abc'.charAt(i),
      key: '',
      health: 'standby',
      clusterId: 'ours',
      hasUndo: false,
      data: 'other',
      ...host,
    }
  })
  const { steps, manual } = planHeal({ hosts, failures }, oldData)
  const short = steps.map(
    (step) => `${step.verb.split('_')[0]} ${step.hosts.map(({ node }) => node).join('')}`,
  )
  return { steps: short.join(', '), manual: manual.join('\n') }
}

test.for<[string, readonly Host[], boolean, string]>([
  [
    'leaves a restored cluster alone',
    [repaired('leader'), repaired('standby'), repaired('standby')],
    true,
    '',
  ],
  [
    'undoes faults before it looks at data',
    [{ ...lost, hasUndo: true }, lost, lost],
    false,
    'undo a',
  ],
  [
    'copies before it stops anything',
    [lost, lost, lost],
    false,
    'copy abc, halt abc, install abc, start abc',
  ],
  [
    'keeps the data of a repair',
    [repaired('sealed'), lost, lost],
    true,
    'copy abc, halt abc, keep a, install abc, start abc',
  ],
  [
    'goes on after an interruption',
    [rolledBack('stopped'), lost, lost],
    false,
    'copy bc, halt bc, install bc, start abc',
  ],
  [
    'does not roll a node back twice',
    [rolledBack('sealed'), rolledBack('sealed'), rolledBack('stopped')],
    true,
    'start c',
  ],
  [
    'lets old data join a survivor',
    [untouched('leader'), rolledBack('standby'), rolledBack('stopped')],
    false,
    'start c',
  ],
  [
    'lets old data join a leader with old data',
    [rolledBack('leader'), rolledBack('stopped'), rolledBack('stopped')],
    false,
    'start bc',
  ],
  [
    'ignores the cluster ID of a stopped server',
    [untouched('leader'), {}, { ...lost, clusterId: '' }],
    false,
    'start c',
  ],
  [
    'stops no server that has its old data',
    [rolledBack('standby'), { ...lost, health: 'uninitialized' }, { ...lost, health: 'removed' }],
    false,
    'copy bc, halt bc, install bc, start abc',
  ],
  ['lets empty nodes join a leader', [repaired('leader'), lost, lost], true, 'start bc'],
  [
    'gives a survivor its peers back',
    [untouched('standby'), lost, lost],
    true,
    'copy bc, halt bc, install bc, start bc',
  ],
])('heal %s', ([, hosts, oldData, steps]) => {
  expect(plan(hosts, oldData)).toEqual({ steps, manual: '' })
})

test.for<[string, readonly Host[], boolean, string]>([
  ['a repair has begun', [repaired('sealed'), lost, lost], false, 'instead, add --old-data'],
  [
    'a node may be loading its data',
    [repaired('standby'), lost, lost],
    true,
    'stop the server on a',
  ],
  [
    'a server does not answer',
    [repaired('unresponsive'), lost, lost],
    true,
    'stop the server on a',
  ],
  [
    'an empty cluster leads',
    [{ ...repaired('leader'), clusterId: 'new' }, lost, lost],
    true,
    'a leads a new cluster',
  ],
  [
    'two nodes lead',
    [repaired('leader'), rolledBack('leader'), lost],
    true,
    'several leaders: a, b',
  ],
  [
    'old data would meet a repaired leader',
    [repaired('leader'), rolledBack('stopped'), lost],
    true,
    'the old data is on b',
  ],
  [
    'only one voter would go back',
    [repaired('sealed'), untouched('sealed'), untouched('sealed')],
    true,
    'b, c may be newer',
  ],
  [
    'a disk is too small',
    [lost, lost, { ...lost, oldData: { ...OLD, freeBytes: 1e9 } }],
    true,
    'c has 1 GB free',
  ],
  [
    'a size is unknown',
    [lost, lost, { ...lost, oldData: { ...OLD, bytes: Number.NaN } }],
    true,
    'c did not report the size of its Raft data',
  ],
  [
    'the free space is unknown',
    [lost, lost, { ...lost, oldData: { ...OLD, freeBytes: Number.NaN } }],
    true,
    'c did not report its free disk space',
  ],
  [
    'somebody else has stopped a server',
    [untouched('leader'), {}, untouched('stopped')],
    true,
    'c is stopped',
  ],
  [
    'a survivor may be the only voter by now',
    [untouched('sealed'), lost, lost],
    false,
    'Recover the quorum on a',
  ],
  [
    'old voters would outnumber a recovered leader',
    [untouched('leader'), rolledBack('stopped'), rolledBack('stopped')],
    true,
    'the old data is on b, c',
  ],
  [
    'a standby is in another cluster',
    [untouched('leader'), {}, { clusterId: 'new' }],
    true,
    'another cluster runs on c',
  ],
  [
    'the link to the data is gone',
    [{ ...lost, oldData: undefined }],
    true,
    'was a link or a mount point',
  ],
  [
    'a new cluster leads beside a survivor',
    [{ ...repaired('leader'), clusterId: 'new' }, untouched('sealed'), lost],
    true,
    'Your data is still on b',
  ],
  [
    'nodes have left the cluster',
    [untouched('leader'), untouched('uninitialized'), untouched('removed')],
    true,
    'c is removed',
  ],
  [
    'servers hang or fail',
    [untouched('leader'), untouched('unresponsive'), untouched('failing')],
    true,
    'c is failing',
  ],
  [
    'a repaired node is stopped',
    [repaired('leader'), {}, repaired('stopped')],
    true,
    'c is stopped',
  ],
  [
    'old data is unsealed beside a repair',
    [repaired('sealed'), rolledBack('standby'), lost],
    true,
    'stop the server on b',
  ],
  ['no election succeeds', [{}, {}, {}], true, 'none leads'],
])('heal changes nothing when %s', ([, hosts, oldData, says]) => {
  expect(plan(hosts, oldData)).toEqual({ steps: '', manual: expect.stringContaining(says) })
  expect(plan(hosts, oldData).manual).toMatchSnapshot()
})

test('an unreachable host prevents a rollback, and does not prevent an undo', () => {
  expect(plan([lost, lost], true, ['c: timeout'])).toMatchObject({
    steps: '',
    manual: expect.stringContaining('c: timeout'),
  })
  expect(plan([{ runningDrill: 'drill-1' }, {}], false, ['c: timeout']).steps).toBe('undo a')
})

test('in any state, a leader prevents a rollback, and only a serving cluster has an empty plan', async () => {
  const host = fc.record({
    health: fc.constantFrom(
      'leader',
      'standby',
      'sealed',
      'uninitialized',
      'stopped',
      'unresponsive',
      'failing',
      'removed',
    ),
    data: fc.constantFrom('none', 'old', 'other'),
    oldData: fc.constantFrom(OLD, undefined),
  })
  const holds = fc.property(fc.tuple(host, host, host), fc.boolean(), (hosts, oldData) => {
    const { steps, manual } = plan(hosts, oldData)
    const healths = hosts.map(({ health }) => health).sort()
    if (healths.includes('leader')) expect(steps).toMatch(/^(start \w+)?$/)
    if (!oldData) expect(steps).not.toContain('keep')
    if (steps + manual === '') expect(healths).toEqual(['leader', 'standby', 'standby'])
  })
  await fc.assert(holds, { seed: 1, numRuns: 5000 })
})
