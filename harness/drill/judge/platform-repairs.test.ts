import { expect, test } from 'vitest'
import { describeKind } from '../../../tests/records/describe-kind.ts'
import { period, repairCheck } from '../../../tests/records/small-run.ts'
import { checkRecord } from '../../../tests/support/check-record.ts'
import { judgeRun } from '../../../tests/support/judge-run.ts'
import { formatValue } from '../../../tests/support/verdict-text.ts'
import type { EventBody, EventOf } from '../../verdict/record/record.ts'

type Case = {
  readonly fault?: Partial<EventOf<'fault'>>
  readonly seal?: 'shamir'
  readonly left?: string
  /** What the service manager did about the node `a`, or the one named. */
  readonly decisions?: readonly (readonly [EventOf<'service-manager'>['decision'], string?])[]
  /** The service manager restarts `a` after the first step has begun. */
  readonly restartsLater?: true
}

/** A fault, and `start-nodes` afterwards. Returns the results of its postcondition and its repair. */
function judge(
  { fault, seal, left, decisions = [], restartsLater }: Case,
  ids = ['postcondition:nodes-started', 'repair'],
): readonly string[] {
  const procedure = 'start-nodes'
  const events: readonly EventBody[] = [
    { type: 'cluster', nodes: ['a', 'b', 'c'], leader: 'a', bootMs: 0 },
    {
      type: 'fault',
      ...{
        fault: 1,
        ...describeKind(fault?.kind ?? 'kill'),
        nodes: ['a'],
        issued: 6,
        effective: 6,
        isFinal: false,
      },
      ...{ endsByItself: true, ...fault },
    },
    ...decisions.map(
      ([decision, node = 'a']) => ({ type: 'service-manager', node, decision }) as const,
    ),
    {
      type: 'step',
      procedure,
      origin: 'built-in',
      number: 1,
      title: '',
      from: 7,
      to: 7,
      outcome: 'done',
    },
    ...(restartsLater
      ? [{ type: 'service-manager', node: 'a', decision: 'restarts' } as const]
      : []),
    {
      type: 'check',
      kind: 'postcondition',
      procedure,
      id: 'nodes-started',
      title: '',
      outcome: 'met',
      saw: '',
    },
    repairCheck(1, left),
  ]
  const record = checkRecord('crash', { events })
  const periods = [period(0, 'fault'), ...record.events]
  const plan = { ...record.plan, cluster: { ...record.plan.cluster, ...(seal && { seal }) } }
  const time = { id: 'repair-time', kind: 'repair', withinMs: 60_000, source: '' } as const
  const { objectives, caveats } = judgeRun({
    ...record,
    events: periods,
    plan: { ...plan, objectives: [time] },
  })
  return ids.map((id) => {
    if (id === 'caveat') return String(caveats.some(({ code }) => code === 'no-credit'))
    const found = objectives.find((each) => each.id === id)
    expect(formatValue(found)).toMatchSnapshot(id)
    return found?.isInformational ? 'no credit' : String(found?.result)
  })
}

const destroyed = (...nodes: string[]) => ({
  fault: { kind: 'host-destroyed', isFinal: true, nodes },
})

const crashed = (...decisions: NonNullable<Case['decisions']>): Case => ({
  fault: { issued: 0, endsByItself: false, endsWithRestart: true },
  decisions,
})

test.each<[string, Case, readonly string[]]>([
  ['nothing restarts the server', { fault: { endsByItself: false } }, ['met', 'met']],
  ['the platform restarts the server', {}, ['no credit', 'no credit']],
  ['the restarted server needs key shares', { seal: 'shamir' }, ['met', 'no credit']],
  ['the platform replaces one host', destroyed('a'), ['no credit', 'no credit']],
  ['the platform replaces most hosts', destroyed('a', 'b'), ['met', 'no credit']],
  ['systemd restarts the server', crashed(['restarts']), ['no credit', 'no credit']],
  ['systemd restarts another server', crashed(['restarts', 'b']), ['met', 'met']],
  ['systemd has given up', crashed(['restarts'], ['gives-up']), ['met', 'met']],
  ['the server stays down all the same', { left: 'a exited' }, ['no credit', 'missed']],
  [
    'systemd restarts what a step has started',
    { ...crashed(), restartsLater: true },
    ['met', 'met'],
  ],
  [
    'a step starts what systemd gave up',
    { ...crashed(['gives-up']), restartsLater: true },
    ['met', 'met'],
  ],
  [
    'systemd notices a crash only during the first step',
    { fault: { ...crashed().fault, kind: 'crash' }, restartsLater: true },
    ['no credit', 'no credit'],
  ],
])('a procedure gets credit only for its own work when %s', (_, given, results) => {
  expect(judge(given)).toEqual(results)
})

test.each<[string, Case, string]>([
  ['nothing restarts the server', { fault: { endsByItself: false } }, 'met'],
  ['the platform replaces one host', destroyed('a'), 'no credit'],
  ['the platform replaces most hosts', destroyed('a', 'b'), 'met'],
])('the repair time counts only for a repair by the procedure when %s', (_, given, result) => {
  expect(judge(given, ['repair-time'])).toEqual([result])
})

test.each<[string, Case, boolean]>([
  ['the platform restarts the server', {}, true],
  ['the restarted server needs key shares', { seal: 'shamir' }, false],
])('a caveat says whether the procedure was needless when %s', (_, given, isNeedless) => {
  expect(judge(given, ['caveat'])).toEqual([String(isNeedless)])
})
