import { expect, test } from 'vitest'
import { checkReplicas } from '../../harness/cluster/replicas.decide.ts'
import * as objectives from '../../harness/project/objective-factories.ts'
import { findAdvice } from '../../harness/report/advice.ts'
import { ofType } from '../../harness/verdict/record/find-events.ts'
import { FORMAT } from '../../harness/verdict/record/format.ts'
import type { Objective } from '../../harness/verdict/record/objectives.ts'
import type { Blame, EventBody, EventOf, Operation } from '../../harness/verdict/record/record.ts'
import {
  LOCATION_REASONS,
  Reason,
  SNAPSHOT_REASONS,
  type Verdict,
} from '../../harness/verdict/record/verdict.ts'
import { judgeRun } from '../support/judge-run.ts'
import { readKeptRun } from '../support/kept-run.ts'
import { allInstances, application } from './application.ts'
import { judgeSpoiled } from './judge-spoiled.ts'
import { control, repairCheck } from './small-run.ts'
import {
  bad,
  busy,
  clients,
  crash,
  disksLost,
  disturbed,
  event,
  fault,
  faultOf,
  health,
  inCalm,
  inRestored,
  inUsualCalm,
  inUsualCrash,
  isService,
  journal,
  keyOf,
  load,
  loseFrom,
  loseLast,
  nodesNamed,
  notReadBack,
  oneKey,
  operations,
  plan,
  read,
  readBack,
  restoredAt,
  type Spoil,
  secret,
  secretAt,
  silent,
  slower,
  standbysRead,
  steppedDown,
  tooEarly,
  withObjectives,
  without,
  wrote,
} from './spoil.ts'

const oneLacks = event(
  20_000,
  checkReplicas({
    entries: 900,
    different: [{ node: 'vault-2', entries: 2, example: 'data/logical/1' }],
  }),
)
/** The refused write is an outage too, which only a step can cover. */
const inStep = event(-14_000, { type: 'period', kind: 'step', step: 1 })
const refused = operations(({ lane, key }) =>
  lane === 'write' && key === oneKey ? { outcome: 'refused' } : undefined,
)
const notReadByClients = operations(({ lane, key }) =>
  (lane === 'read' || lane === 'fresh') && key === oneKey ? 'drop' : undefined,
)
const loseNewest = operations(({ lane, key }) => {
  const write = lane === 'read-back' ? journal.find((each) => each.key === key) : undefined
  const age = write === undefined ? Number.POSITIVE_INFINITY : faultOf(crash) - write.call
  return age > 0 && age < 9000 ? { value: null } : undefined
})
const old = new Set(journal.filter(({ call }) => call < faultOf(crash) + 4000).map(keyOf))
const loseOld = operations(({ lane, key }) =>
  lane === 'read-back' && old.has(key) ? { value: null } : undefined,
)
const loseFirst = operations(({ lane, key }) =>
  lane === 'read-back' && key === 'journal/1' ? { value: null } : undefined,
)
const between = journal.find(({ call }) => call > faultOf(crash) + 8000)?.key
const loseBetween = operations(({ lane, key }) =>
  lane === 'read-back' && key === between ? { value: null } : undefined,
)
const repairable: Spoil = (run) => ({
  ...run,
  events: run.events.map((each) =>
    each.type === 'fault' ? { ...each, isRepairable: true } : each,
  ),
})
const noEmptyVault = withObjectives(objectives.noEmptyVault())
const acceptedMeanwhile = operations(({ lane }, after) =>
  lane === 'write' && after > 3000 && after < 3500 ? { outcome: 'ok', status: 200 } : undefined,
)
const fewResponses = operations(({ lane }, after) =>
  lane === 'register' && after < 0 ? { outcome: 'unknown' } : undefined,
)
const refusesSlowly = operations(({ lane, key, call }, after) =>
  lane === 'health' && key === 'vault-3' && after > -2000 && after < -1500
    ? { outcome: 'refused', end: call + 600 }
    : undefined,
)
const hardlyAnyResponses = operations(({ lane, id }, after) =>
  lane === 'register' && after < 0 && id % 20 > 0 ? { outcome: 'unknown' } : undefined,
)
const blocked = operations(({ lane, id }, after) =>
  lane === 'register' && after > 0 && after < 7000 && id % 4 > 0
    ? { outcome: 'unknown' }
    : undefined,
)
const slowResponses = (from: number, to: number) =>
  operations((operation, after) =>
    isService(operation) && after >= from && after < to ? { end: operation.call + 900 } : undefined,
  )
const timeOut = (from: number, to: number) =>
  operations((operation, after) =>
    isService(operation) && after >= from && after < to
      ? { outcome: 'unknown', status: undefined, end: operation.call + 1000 }
      : undefined,
  )
const wasWell = operations(({ lane }) => (lane === 'health' ? { outcome: 'ok' } : undefined))
/** Every second request of k6 is a write, and fast. */
const writes: Spoil = (run) => ({
  ...run,
  load: run.load.map((each, i) =>
    'ms' in each && i % 2 === 0 ? { ...each, operation: 'write', ms: 4 } : each,
  ),
})
const slowStart: Spoil = (run) => {
  const start = run.load[0]?.at ?? 0
  const slow = (at: number) => at < start + 2000
  return { ...run, load: run.load.map((each) => (slow(each.at) ? { ...each, ms: 60 } : each)) }
}

const source = 'selftest'
const recovery = (withinMs: number) => withObjectives(objectives.rto(`${withinMs}ms`, { source }))
const lossWindow = (withinMs: number, backupEveryMs?: number) =>
  withObjectives({
    ...objectives.rpo(`${withinMs}ms`, { source }),
    ...(backupEveryMs && { backupEveryMs }),
  })
const repairWithin = (withinMs: number) =>
  withObjectives(objectives.repairTime(`${withinMs}ms`, { source }))
/** The SLO applies to the baseline and the repair. */
const withSlo = (objective: Objective) => {
  const periods = [
    { kind: 'baseline', step: 0 },
    { kind: 'repair', step: 1 },
  ] as const
  return withObjectives({ ...objective, periods })
}
const latency = withSlo(objectives.latency(99, '50ms', { source }))
const fastWrites = withSlo(objectives.latency(99, '50ms', { source, operation: 'write' }))
const errors = withSlo({ id: 'errors', kind: 'errors', atMost: 0.001, source })
const noAlert = plan(() => ({
  objectives: [objectives.noAlert({ source }), objectives.rto('1h')],
  cluster: { monitoring: 'quick' },
}))
const promptAlert = withObjectives(objectives.alertWithin('Sealed', '1s', { source }))
const alert = event(2000, {
  type: 'alert',
  name: 'Sealed',
  status: 'firing',
  receiver: 'pagerduty',
  procedure: '',
})
const check = {
  type: 'check',
  kind: 'fact',
  title: 'voters',
  expected: '3',
  saw: '2',
  outcome: 'missed',
} as const
const rest = { type: 'healed', fault: 1, from: faultOf(crash) + 14_400, left: ['a rule'] } as const
/** The fault is healed after 9 s, so it explains nothing that comes long after that. */
const healedEarly: Spoil = (run) =>
  event(9000, { ...rest, from: faultOf(crash) + 9000, left: [] })(without('healed')(run))
const notRepaired = repairCheck(1, 'vault-1 has ended')
const repaired = event(14_000, repairCheck(1))
/** What all nodes say from the fault until 200 ms after the healing began. */
const untilHealed = (value: string) =>
  operations(({ lane }, after) =>
    lane === 'health' && after > 0 && after < 14_700 ? { value, outcome: 'ok' } : undefined,
  )
/** The only procedure runs from 2 to 3 s after the fault. */
const earlyProcedure: Spoil = (run) => {
  const [from, to] = [faultOf(run) + 2000, faultOf(run) + 3000]
  const step = {
    type: 'step',
    origin: 'built-in',
    procedure: 'backup',
    number: 1,
    title: '',
    outcome: 'done',
  } as const
  return event(3000, { ...step, from, to })(without('step')(run))
}
const error = (blame: Blame, after = 5000) =>
  event(after, { type: 'error', blame, kind: 'other', message: 'stopped by SIGTERM' })
const tooSlow = event(5000, {
  type: 'error',
  blame: 'harness',
  kind: 'timeout',
  message: '"df" in vault-1-tools did not end within 15 s',
})
const toRegion = (after: number): Spoil =>
  operations((operation, at) =>
    isService(operation) ? { region: at < after ? 'east' : 'west' } : undefined,
  )
const dns = { type: 'dns', region: 'west', nodes: ['vault-1', 'vault-2', 'vault-3'] } as const
const promptDns = withObjectives(objectives.dnsFailover('1s', { source }))
const informational = objectives.noOutage({ source, informational: true })
const fiveWrites: Spoil = (run) => {
  const few = run.history.filter(({ lane }) => lane === 'write').slice(-5)
  const keys = new Set(few.map(keyOf))
  const isLeft = ({ lane, key }: Operation) => lane !== 'write' || keys.has(key)
  const rarely = clients({ write: 0.1, read: 0, fresh: 0 })
  const left = operations((operation) => (isLeft(operation) ? undefined : 'drop'))
  return withObjectives(objectives.noLostWrites({ source }))(rarely(left(run)))
}
const noOutageOf = (ignoreBelowMs: number) =>
  withObjectives(objectives.noOutage({ source, ignoreBelow: `${ignoreBelowMs}ms` }))
const holding = (holdMs: number) => plan(() => ({ holdMs }))
const lateReadBack = event(32_000, { type: 'phase', name: 'read-back' })
const noClients = clients({ write: 0, read: 0, fresh: 0, register: 0, health: 0 })
const loadPlan = plan(() => ({
  load: { perSecond: 200, lengthMs: 28_000, writes: 0 },
}))
const throwsAt =
  (afterMs: number): Spoil =>
  (run) => {
    const at = faultOf(run) + afterMs
    return { ...run, load: [...run.load, { at, to: at, problem: 'exception', text: 'TypeError' }] }
  }
const withThreshold = withObjectives(objectives.rto('1min'), {
  kind: 'threshold',
  id: 'checks rate>0.9',
  metric: 'checks',
  expression: 'rate>0.9',
})
const checksPass = (value: number) =>
  event(9000, {
    type: 'k6',
    version: '1.2.3',
    thresholds: [{ id: 'checks rate>0.9', isMet: value > 0.9, value }],
  })
const otherFile: Spoil = (run) => ({
  ...run,
  events: run.events.map((each) => (each.type === 'restore' ? { ...each, sha256: '?' } : each)),
})
const seenInLog: Spoil = (run) => ({
  ...run,
  events: run.events.map((each) =>
    each.type === 'restore' ? { ...each, from: each.to, sha256: '' } : each,
  ),
})
const clockSet = event(20_000, { type: 'clock', utc: new Date(3_600_000).toISOString() })
const stale = secret(wrote(1), wrote(2), read(1))
const later = secretAt(6000)
const cluster = ofType(crash.events, 'cluster')[0]
const leader = cluster?.leader ?? ''
const newLeader = crash.history.findLast(({ value }) => value === 'leader')?.key
const standby = cluster?.nodes.find((node) => node !== leader) ?? ''
const atLeader = { lane: 'standby', via: leader, nodeId: leader } as const
const atStandby = { lane: 'standby', via: standby, nodeId: standby } as const
const readBackAs = (version: number) => ({ ...read(version), lane: 'read-back' }) as const
/** Two writes, this response, and a good read-back. */
const afterTwo = (response: Partial<Operation>) =>
  secret(wrote(1), wrote(2), response, readBackAs(2))
const lagging = afterTwo({ ...read(1), ...atStandby })
/** This node serves a stale read through the load balancer. */
const laggingAt = (nodeId: string | undefined) => afterTwo({ ...read(1), nodeId })
const laggingSoon = [laggingAt(leader), secretAt(500)] as const
const deleted = (...responses: readonly Partial<Operation>[]) =>
  secret(wrote(1), { f: 'delete' }, ...responses)
/** Another server is killed 9 s after the fault, when clients had been served for 6 s. */
const killedLater: Spoil = (run) =>
  bad(9000, 10_000)(fault(9000, 'kill', 'vault-3')(clients({ burst: 10 })(run)))
const onlyInformational = withObjectives(objectives.consistency({ source, informational: true }))
const paused = event(0, {
  type: 'doubt',
  kind: 'interference',
  text: 'another process paused vault-2',
})
const edited = event(0, { type: 'doubt', kind: 'input-changed', text: 'team/ has changed' })
const doubt = (kind: EventOf<'doubt'>['kind']) => event(0, { type: 'doubt', kind, text: '' })
const failure = (kind: EventOf<'error'>['kind'], after = 5000) =>
  event(after, { type: 'error', blame: 'cluster', kind, message: '' })
/** The clients' process stands still for a quarter of each second. */
const blinking = operations((operation, after) =>
  isService(operation) && after > 0 && after % 1000 > 800 ? 'drop' : undefined,
)

/** The scenario expects that. */
const stepsThatFailed: Spoil = (run) => ({
  ...run,
  events: run.events.map((each) =>
    each.type === 'step' ? { ...each, outcome: 'failed' as const } : each,
  ),
})

/** The host stands still for `delayMs`, until this long after the fault. */
const stall =
  (after: number, delayMs: number): Spoil =>
  (run) => ({ ...run, host: [{ at: faultOf(run) + after, delayMs, idle: 0.4, diskMs: 1 }] })

/** A policy is deleted and written again. The record is from before the controls, and has none. */
const inOwnIncident: Spoil = () => {
  const run = readKeptRun('probe-one-hold')
  return { ...run, host: [], plan: { ...run.plan, format: FORMAT } }
}

type Defect = readonly [Reason | 'nothing', string, ...Spoil[]]
/** Short defects are tried at 20 moments, because clients ask only now and then. */
const MOMENTS = Array.from({ length: 20 }, (_, i) => 37 * i)

const DEFECTS: readonly Defect[] = [
  ['lost-write', 'a write is missing', readBack({ value: null })],
  ['no-control', 'an incident with a function has no control', inOwnIncident],
  [
    'ends-by-itself',
    'the probe also recovers without the repair',
    inOwnIncident,
    event(20_000, { ...control(12_000, [0, 7000]), step: 2, at: 69_000 } as EventBody),
  ],
  [
    'lost-write',
    'a write is missing, and the objective is informational',
    withObjectives(objectives.noLostWrites({ source, informational: true })),
    readBack({ value: null }),
  ],
  [
    'check-proves-nothing',
    'a health check passes while Vault is down',
    inRestored,
    application(allInstances(() => true)),
  ],
  ['lost-write', 'a restore lost a write from before its snapshot', inRestored, loseFirst],
  ['lost-write', 'a write from after the restore is lost', inRestored, loseLast],
  [
    'lost-write',
    'a restore may lose writes, and a write is lost without one',
    lossWindow(60_000),
    readBack({ value: null }),
  ],
  [
    'lost-write',
    'a write from between two restores is lost',
    lossWindow(60_000),
    restoredAt(4000),
    restoredAt(14_000),
    loseBetween,
  ],
  [
    'nothing',
    'each of two restores lost the writes since its snapshot',
    lossWindow(60_000, 40_000),
    restoredAt(4000),
    restoredAt(14_000),
    loseFrom(4000, 4510),
    loseFrom(14_000, 14_510),
  ],
  ['damaged-write', 'a write has another value', readBack({ value: '?' })],
  ['not-read-back', 'a write was not read back', readBack('drop')],
  ['not-read-back', 'no data was read back', notReadBack('')],
  ['not-read-back', 'no shared secret was read back', notReadBack('register', 'deleted')],
  [
    'not-read-back',
    'only k6 sent requests',
    latency,
    loadPlan,
    load({}),
    noClients,
    notReadBack(''),
  ],
  ['foreign-snapshot', 'another file was restored than the run had saved', inRestored, otherFile],
  ['foreign-snapshot', 'only the log of a server tells of a restore', inRestored, seenInLog],
  ['not-read-back', 'the disks of the nodes were not compared', without('replicas')],
  ['different-replicas', 'one node lacks a write on its disk', without('replicas'), oneLacks],
  ['refused-write', 'a refused write took effect', inStep, refused],
  [
    'refused-write',
    'only the read-back shows that it took effect',
    inStep,
    refused,
    notReadByClients,
  ],
  [
    'mixed-data',
    'only an old write is lost with most disks',
    recovery(60_000),
    disksLost,
    readBack({ value: null }),
  ],
  ['nothing', 'new writes are lost with most disks', recovery(60_000), disksLost, loseNewest],
  ['old-loss', 'lost writes reach back 9 s', disksLost, lossWindow(5000), loseNewest],
  [
    'old-loss',
    'lost writes reach back 9 s, and another one could not be read',
    disksLost,
    lossWindow(5000),
    loseNewest,
    readBack('drop'),
  ],
  ['old-loss', 'the next backup would come too late', inRestored, lossWindow(60_000, 50_000)],
  [
    'old-loss',
    'it would, and the restore was not seen',
    inRestored,
    without('restore'),
    lossWindow(60_000, 50_000),
  ],
  ['nothing', 'no client reaches the empty Vault', inRestored, noEmptyVault],
  [
    'empty-vault',
    'an empty Vault refuses the token',
    inRestored,
    noEmptyVault,
    bad(3000, 3500, 403),
  ],
  ['empty-vault', 'an empty Vault accepts a write', inRestored, noEmptyVault, acceptedMeanwhile],
  ['no-schedule', 'nobody says when the next backup comes', inRestored, lossWindow(60_000)],
  ['nothing', 'the next backup would come in time', inRestored, lossWindow(60_000, 40_000)],
  ['limit-inside', 'lost writes reach back 14.1 to 15.3 s', inRestored, lossWindow(14_700)],
  ...MOMENTS.map((ms): Defect => {
    const defect = `writes were acknowledged 20 ms too early, ${ms} ms before the fault`
    return ['lost-write', defect, inUsualCrash, tooEarly(ms)]
  }),
  [
    'lost-write',
    'two disks were lost, and the first node had come back before',
    recovery(60_000),
    clients({ burst: 10 }),
    fault(4000, 'host-destroyed', 'vault-2'),
    fault(12_000, 'host-destroyed', 'vault-3'),
    readBack({ value: null }),
  ],
  [
    'lost-write',
    'all data is gone with the disks of two nodes',
    recovery(60_000),
    clients({ burst: 10 }),
    fault(4000, 'host-destroyed', 'vault-2, vault-3'),
    loseOld,
  ],
  [
    'lost-write',
    'most disks were lost, and a later crash loses writes',
    recovery(60_000),
    disksLost,
    killedLater,
    loseFrom(5000, 9000),
  ],
  ['few-writes', 'there were only five writes', inCalm, without('fault'), wasWell, fiveWrites],
  ['few-writes', 'there were fewer writes than planned before the fault', clients({ burst: 200 })],
  [
    'nothing',
    'clients wrote little when a KMS was unreachable, which loses no write',
    clients({ burst: 200 }),
    (run) => ({
      ...run,
      events: run.events.map((each) =>
        each.type === 'fault' ? { ...each, keepsWrites: true } : each,
      ),
    }),
  ],
  [
    'nothing',
    'a second fault comes right after the outage',
    clients({ burst: 10 }),
    fault(3000, 'pause', 'vault-2'),
  ],
  [
    'nothing',
    'a third fault comes right after the second outage',
    clients({ burst: 10 }),
    fault(8000, 'pause', 'vault-2'),
    bad(8000, 8900),
    fault(9000, 'pause', 'vault-3'),
  ],

  ['stale-read', 'a read returns what was overwritten', stale],
  [
    'stale-read',
    'a read returns what was overwritten, and two leaders had stepped down',
    stale,
    clients({ burst: 10 }),
    fault(-2100, 'step-down', 'vault-1'),
    fault(10, 'step-down', 'vault-2'),
  ],
  [
    'stale-read',
    'a read returns what was overwritten, between the loss of most disks and another fault',
    recovery(60_000),
    disksLost,
    stale,
    later,
    killedLater,
  ],
  [
    'nothing',
    'a read returns what was overwritten, and only an informational objective says that none does',
    onlyInformational,
    secret(wrote(1), wrote(2), read(1), { ...read(2), lane: 'read-back' }),
  ],
  [
    'stale-read',
    'a shared write is lost, and only an informational objective says that none is',
    onlyInformational,
    secret(wrote(1), wrote(2), { ...read(1), lane: 'read-back' }),
  ],
  ['nothing', 'a standby that serves reads lags', standbysRead, lagging],
  ['stale-read', 'a standby that must forward reads lags', nodesNamed, lagging],
  [
    'stale-read',
    'the leader lags, and standbys serve reads',
    standbysRead,
    afterTwo({ ...read(1), ...atLeader }),
  ],
  ['nothing', 'the balancer lags, and has reached a standby', standbysRead, laggingAt(standby)],
  ['stale-read', 'the balancer lags, and has reached no standby', standbysRead, laggingAt(leader)],
  ['stale-read', 'the balancer lags, and names no node', standbysRead, laggingAt(undefined)],
  [
    'nothing',
    'the balancer lags just after a step-down',
    standbysRead,
    steppedDown,
    ...laggingSoon,
  ],
  [
    'stale-read',
    'a former leader that must forward reads lags',
    nodesNamed,
    steppedDown,
    ...laggingSoon,
  ],
  ['stale-read', 'the balancer lags just after the leader has died', standbysRead, ...laggingSoon],
  [
    'stale-read',
    'the new leader lags after a step-down',
    standbysRead,
    steppedDown,
    laggingAt(newLeader),
    secretAt(4000),
  ],
  [
    'nothing',
    'a connection stays with a former leader that lags',
    standbysRead,
    steppedDown,
    laggingAt(leader),
    secretAt(4000),
  ],
  [
    'stale-read',
    'the read-back lags just after a step-down',
    standbysRead,
    steppedDown,
    secret(wrote(1), wrote(2), { ...readBackAs(1), nodeId: leader }),
    secretAt(500),
  ],
  [
    'wrong-value',
    'a standby returns what no client wrote',
    standbysRead,
    afterTwo({ ...read(1, '?'), ...atStandby }),
  ],
  [
    'wrong-value',
    'a standby returns what is written only later',
    standbysRead,
    secret({ ...read(1), ...atStandby }, wrote(1)),
  ],
  [
    'nothing',
    'a standby still has a deleted secret',
    standbysRead,
    deleted({ ...read(1), ...atStandby }, { ...readBackAs(1), value: null }),
  ],
  [
    'deleted-is-back',
    'a former leader acknowledges a delete, and drops it',
    standbysRead,
    steppedDown,
    deleted(readBackAs(1)),
    secretAt(500),
  ],
  [
    'few-responses',
    'clients were to read at standbys, and none responded',
    clients({ standby: 5 }),
  ],
  ['stale-write', 'an old version is written after a newer one', secret(wrote(2), wrote(1))],
  ['two-writers', 'two writes become the same version', secret(wrote(1), wrote(1, 'other'))],
  ['unknown-version', 'there is a version that no client wrote', secret(wrote(1), wrote(3))],
  ['wrong-condition', 'a write ignores its condition', secret(wrote(1), { ...wrote(2), cas: 0 })],
  ['wrong-value', 'a read returns what no client wrote', secret(wrote(1), read(1, '?'))],
  ['deleted-is-back', 'a deleted secret is returned', secret(wrote(1), { f: 'delete' }, read(1))],
  ['few-responses', 'no client used shared secrets before the fault', fewResponses],
  ['few-responses', 'hardly any client used shared secrets before the fault', hardlyAnyResponses],
  ['nothing', 'most clients of shared secrets were blocked for 5 s after the outage', blocked],

  ['slow-recovery', 'clients are served again after the limit', recovery(1000)],
  ['slow-recovery', 'there is a relapse after the limit', bad(6000, 6500)],
  ['slow-recovery', 'there is a relapse during the repair', inUsualCrash, bad(5500, 6000)],
  ['slow-recovery', 'the limit is missed on a busy host', recovery(1000), busy],
  ['disturbed', 'the limit is missed on a disturbed host', recovery(1000), disturbed],
  ['limit-inside', 'no request was sent when the limit was reached', recovery(2500)],
  [
    'no-duration',
    'a manual step during the outage has no duration',
    withObjectives(objectives.rto('1min', { source })),
    event(1000, {
      type: 'step',
      origin: 'user',
      procedure: 'DR.md',
      number: 1,
      title: 'Get the approval',
      from: faultOf(crash) + 1000,
      to: faultOf(crash) + 1000,
      outcome: 'manual',
      lacksDuration: true,
    }),
  ],
  ['no-recovery', 'clients are never served again', bad(0, 60_000)],
  ['short-watch', 'the clients stopped soon after the healing', silent(17_000, 60_000)],
  [
    'short-watch',
    'the clients stopped soon after an outage',
    holding(2000),
    bad(15_500, 16_500),
    silent(18_000, 60_000),
  ],
  [
    'nothing',
    'they stopped late enough, and the first good response after the outage was slow',
    holding(2000),
    bad(15_500, 16_500),
    slowResponses(16_500, 16_700),
    silent(18_700, 60_000),
  ],
  ['no-fault', 'there was no fault', inCalm, recovery(5000), without('fault'), wasWell],
  ['outage', 'clients are not served for half a second', inCalm, bad(3000, 3500)],
  [
    'outage',
    'clients are not served although nothing was broken',
    inCalm,
    bad(3000, 3500),
    without('fault'),
    without('step'),
    wasWell,
  ],
  ['outage', 'half a second is too long', inCalm, noOutageOf(300), bad(3000, 3500)],
  ['limit-inside', 'it may be a little too long', inCalm, noOutageOf(450), bad(3000, 3500)],
  ['nothing', 'clients need not notice outages of 200 ms', inCalm, noOutageOf(200)],
  ['short-watch', 'the clients of a calm run stopped early', inCalm, silent(12_000, 60_000)],
  ...MOMENTS.map((ms): Defect => {
    const defect = `all requests fail for 50 ms, ${3000 + ms} ms after the fault`
    return ['outage', defect, inUsualCalm, bad(3000 + ms, 3050 + ms)]
  }),
  ['limit-inside', 'no request was sent for a fifth of each second', inUsualCalm, blinking],
  ['nothing', 'no request was sent for half a second', inCalm, silent(3000, 3500)],
  ['limit-inside', 'no request was sent for longer than clients wait', inCalm, silent(3000, 4100)],
  ['limit-inside', 'a blind spot exceeds the limit', inCalm, noOutageOf(400), silent(3000, 3500)],
  ['nothing', 'no client wrote for a second in the outage', silent(1000, 2000, 'write')],
  ['nothing', 'no health check was sent for some seconds', silent(6000, 9000, 'health')],
  ['limit-inside', 'no client read for 3 s, which may hide a relapse', silent(6000, 9000, 'read')],
  ['limit-inside', 'no client made a new connection for 3 s', silent(6000, 9000, 'fresh')],
  ['nothing', 'the RTO is met even with such a relapse', recovery(60_000), silent(6000, 9000)],
  ['outage', 'clients get errors after a short stall', inCalm, stall(3000, 300), bad(3000, 5500)],
  ['lost-write', 'a write is lost after a stall', stall(500, 1000), readBack({ value: null })],
  ['few-samples', 'k6 sent half of its requests', latency, loadPlan, load({ perSecond: 100 })],
  ['too-few-requests', 'clients ask too seldom for the objective', inCalm, noOutageOf(50)],
  [
    'too-few-requests',
    'clients read too seldom for the objective',
    inCalm,
    recovery(5000),
    clients({ read: 0.1 }),
  ],

  ['slow-requests', 'requests take 60 ms after the fault', latency, load({ after: 60 })],
  ['nothing', 'only the first requests of k6 take 60 ms', latency, load({}), slowStart],
  [
    'nothing',
    'reads are slow, and only writes must be fast',
    fastWrites,
    load({ after: 60, perSecond: 400 }),
    writes,
  ],
  ['slow-requests', 'one of 50 is slow on a busy host', latency, load({ slowest: 60, idle: 0.1 })],
  ['slow-requests', 'all are slow on a busy host', latency, load({ after: 60, idle: 0.1 })],
  ['few-samples', 'there are too few to see one failure of 1,000', errors, load({ perSecond: 40 })],
  ['slow-requests', 'one of 50 requests takes 60 ms', latency, load({ slowest: 60 })],
  ['slow-requests', 'they took 60 ms only before the fault', latency, load({ before: 60 })],
  ['limit-inside', 'k6 could not send many requests', latency, load({ dropped: 50 })],
  ['nothing', 'k6 could not send too few to matter', latency, load({ dropped: 5 })],
  ['limit-inside', 'those that k6 could not send may have failed', errors, load({ dropped: 50 })],
  ['clock-set', 'the clock was set while k6 sent requests', latency, loadPlan, load({}), clockSet],
  ['few-samples', 'k6 sent too few requests', latency, load({ perSecond: 20 })],
  ['failed-requests', 'requests fail after the fault', errors, load({ isOk: false })],
  ['failed-requests', 'requests are refused fast after the fault', latency, load({ isOk: false })],
  ['script-exception', 'the script throws before the fault', errors, load({}), throwsAt(-3000)],
  ['nothing', 'the script throws during the outage', errors, load({}), throwsAt(1000)],
  ['threshold', 'k6 reports a missed threshold', withThreshold, checksPass(0.9)],
  ['nothing', 'k6 reports a met threshold', withThreshold, checksPass(0.91)],
  ['few-samples', 'k6 reports nothing about a threshold', withThreshold],
  ['late-alert', 'an alert is late', promptAlert, alert],
  ['false-alert', 'an alert is delivered for nothing', noAlert, alert],
  ['no-objective', 'no alert can be delivered', withObjectives(objectives.noAlert({ source }))],
  ['false-alert', 'it is so on a busy host too', noAlert, alert, busy],
  ['check', 'a check does not hold', event(9000, check)],
  ['slow-recovery', 'the procedure needed too long', inRestored, repairWithin(60_000)],
  [
    'no-witness',
    'no witness saw that the procedure repaired it',
    inRestored,
    repairWithin(600_000),
  ],
  ['not-repaired', 'a fault was in force after the procedure', event(14_000, notRepaired)],
  [
    'not-repaired',
    'clients were served only when the harness healed',
    withObjectives(),
    bad(0, 15_000),
  ],
  [
    'not-repaired',
    'no procedure ran, and clients were served only after the clean-up',
    recovery(60_000),
    without('step'),
    bad(0, 15_000),
  ],
  ['nothing', 'no procedure ran, and the cluster helped itself', without('step')],
  [
    'nothing',
    'the procedure had repaired it, and only an election was missing when the harness healed',
    withObjectives(),
    bad(0, 15_000),
    repaired,
    untilHealed('standby'),
  ],
  [
    'not-repaired',
    'the fault was over after the procedure, and the nodes were sealed until the harness healed',
    withObjectives(),
    bad(0, 15_000),
    repaired,
    untilHealed('sealed'),
  ],
  [
    'not-repaired',
    'the fault was over after the procedure, and a leader refused clients until the harness healed',
    withObjectives(),
    bad(0, 15_000),
    repaired,
  ],
  [
    'nothing',
    'clients lost service after the procedure, by another fault',
    withObjectives(),
    clients({ burst: 10 }),
    earlyProcedure,
    fault(5000, 'kill', 'vault-2'),
    bad(5000, 15_000),
  ],
  [
    'not-repaired',
    'clients had no service after the procedure, and another fault came later',
    withObjectives(),
    clients({ burst: 10 }),
    earlyProcedure,
    fault(5000, 'kill', 'vault-2'),
    bad(0, 15_000),
  ],
  [
    'not-repaired',
    'a procedure refused to go on, and clients were served when the harness healed',
    withObjectives(),
    bad(0, 15_000),
    stepsThatFailed,
  ],
  [
    'slow-dns',
    'clients go to the old region for too long',
    promptDns,
    event(0, dns),
    toRegion(5000),
  ],
  [
    'short-watch',
    'clients go to the old region until the end',
    withObjectives(objectives.dnsFailover('1min', { source })),
    event(0, dns),
    toRegion(60_000),
  ],

  ['no-witness', 'no witness saw the fault', without('witnessed')],
  [
    'no-witness',
    'a procedure had to remove the fault, and no check followed',
    inRestored,
    repairable,
    without('repair'),
  ],
  ['not-healed', 'healing left something behind', without('healed'), event(14_500, rest)],
  [
    'not-healed',
    'one of two faults was never healed, so requests are still slow',
    clients({ burst: 10 }),
    fault(3000, 'latency', 'vault-2', false),
    slower('read', 14_700, 30),
  ],
  ['interference', 'another process changed the cluster', paused],
  ['input-changed', 'a procedure was edited', edited],
  ['fault-ended', 'a fault was over before it was healed', doubt('fault-ended')],
  ['not-tested', 'a key was missing', doubt('not-tested')],
  ['doubt', 'the scenario says that it shows nothing', doubt('doubt')],
  ['early-outage', 'clients had bad responses before the fault', bad(-900, -500)],
  ['early-outage', 'clients had bad responses just before the fault', bad(-500, 0)],
  ['early-outage', 'it was so on a busy host', busy, bad(-600, -200)],
  [
    'early-outage',
    'it was so before a standby was killed',
    inCalm,
    recovery(5000),
    bad(-900, -500),
  ],
  ['outage', 'no objective covers the outage of the fault', plan(() => ({ objectives: [] }))],
  [
    'nothing',
    'the scenario let a leader step down before the fault',
    event(-9000, { type: 'period', kind: 'step', step: 1 }),
    event(-8000, {
      type: 'restart',
      node: 'vault-2',
      from: faultOf(crash) - 9000,
      to: faultOf(crash) - 8000,
    }),
    bad(-5000, -4000),
  ],
  ['early-election', 'the leader changed before the fault', health('vault-2', 'leader')],
  ['raft-timing', 'the timing of the servers was not recorded', plan(() => ({ format: 3 }))],
  ['node-down', 'another node was restarted', health('vault-3', undefined)],
  ['nothing', 'a node refuses only after a while, as on a busy host', refusesSlowly],
  ['nothing', 'reads are slower after the run', slower('read', 14_700, 30)],
  ['nothing', 'only writes are slower after the run', slower('write', 14_700, 60)],
  ['nothing', 'reads were slow from the start', slower('read', -60_000, 30)],
  [
    'outage',
    'there is an outage after the incident',
    event(16_000, { type: 'period', kind: 'after', step: 1 }),
    holding(2000),
    healedEarly,
    bad(17_000, 17_500),
  ],
  [
    'nothing',
    'there is an outage while nodes come back',
    holding(2000),
    healedEarly,
    bad(17_000, 17_500),
  ],
  [
    'unexplained-outage',
    'the leader ends by itself while nodes come back',
    holding(2000),
    healedEarly,
    bad(17_000, 17_500),
    health('vault-2', undefined, 17_000),
  ],
  [
    'nothing',
    'there is an outage without a fault, while a procedure runs',
    holding(2000),
    healedEarly,
    bad(17_000, 17_500),
    event(17_600, {
      type: 'step',
      origin: 'built-in',
      procedure: 'rolling-restart',
      number: 1,
      title: 'Restart the leader',
      from: faultOf(crash) + 16_900,
      to: faultOf(crash) + 17_600,
      outcome: 'done',
    }),
  ],

  ['cluster-error', 'a step of a procedure failed', error('cluster')],
  ['harness-error', 'LocalStack died', error('host')],
  ['harness-error', 'a command of ours was too slow on a busy host', busy, tooSlow],
  [
    'storage-error',
    'the disk was full',
    event(5000, { type: 'error', blame: 'host', kind: 'storage', message: 'the disk is full' }),
  ],
  ['judge-error', 'a judge throws', withObjectives({ id: 'restore', kind: 'restore' })],
  ['wrong-input', 'a procedure called what no stub supports', error('input')],
  ['stopped', 'the run was stopped', error('stopped')],
  ['bad-start', 'the cluster was never well', error('cluster', -20_000)],
  ['token-refused', "the clients' token was revoked", withObjectives(), bad(15_000, 60_000, 403)],
  ['clients-silent', 'the clients died unnoticed', without('phase', 'read-back'), lateReadBack],
  ['no-end', 'the harness died', without('phase', 'end')],
  ['no-objective', 'there is no objective', inCalm, withObjectives(), noClients],
  [
    'no-objective',
    'all objectives are informational',
    inCalm,
    withObjectives(informational),
    noClients,
  ],
]

test.for(DEFECTS)('%s is the reason when %s', ([reason, , ...spoils]) => {
  const verdict = judgeSpoiled(...spoils)
  expect(verdict.reasons).toEqual(reason === 'nothing' ? [] : [reason])
  if (verdict.result === 'inconclusive') expect(findAdvice(verdict)).toBeDefined()
})

/** From 15.5 s after the fault, clients are not served for longer than the limit. */
const lateOutage: readonly Spoil[] = [
  holding(2000),
  healedEarly,
  recovery(3000),
  bad(15_500, 19_000),
]

test('when no alert comes, the verdict has the reason of the objective', () => {
  const message = 'waited 3 min for "an alert is firing"; last seen: none'
  const waited = event(9000, { type: 'error', blame: 'cluster', kind: 'timeout', message })
  expect(judgeRun(waited(promptAlert(crash)))).toMatchObject({
    result: 'failed',
    because: expect.stringMatching(/^Alert Sealed missed: /),
    explanation: ['Sealed was not delivered'],
  })
})

/** It is no failure of the cluster when another process or a busy host disturbs it. */
test.each<[Verdict['result'], string, readonly Spoil[]]>([
  ['error', 'Docker was too slow for a check', [busy, tooSlow, event(5100, check)]],
  [
    'failed',
    "a procedure revokes the clients' token",
    [withObjectives(), bad(15_000, 60_000, 403)],
  ],
  [
    'error',
    'the token is revoked without a procedure',
    [withObjectives(), without('step'), bad(15_000, 60_000, 403)],
  ],
  [
    'failed',
    'a step fails, and then the run is stopped',
    [failure('step-failed', 4000), error('stopped')],
  ],
  ['failed', 'the RTO is missed, and then the run is stopped', [recovery(1000), error('stopped')]],
  [
    'inconclusive',
    'the run is stopped, and then a check fails',
    [error('stopped'), event(9000, check)],
  ],
  ['failed', 'the run is stopped in an outage beyond the RTO', [bad(0, 60_000), error('stopped')]],
  [
    'inconclusive',
    'a disturbed run misses the RTO, and is stopped',
    [paused, recovery(1000), error('stopped')],
  ],
  [
    'passed',
    'the scenario lists an objective of every run',
    [withObjectives(objectives.consistency({ source }))],
  ],
  ['failed', 'a step fails on a busy host', [busy, failure('step-failed')]],
  ['failed', 'a step fails on a disturbed host', [disturbed, failure('step-failed')]],
  ['failed', 'a postcondition fails on a disturbed host', [disturbed, failure('postcondition')]],
  ['failed', 'a wait times out on a busy host', [busy, failure('timeout')]],
  [
    'failed',
    'a step fails, and then a command of ours hangs',
    [failure('step-failed', 4000), tooSlow],
  ],
  ['failed', 'an assertion fails before the fault', [failure('assertion', -1000)]],
  [
    'failed',
    'a step fails, and a busy host disturbed the clients before the fault',
    [busy, bad(-1900, 0), failure('step-failed')],
  ],
  ['failed', 'clients get errors for 2 s on a busy host', [inCalm, busy, bad(3000, 5000)]],
  ['failed', 'requests time out for 2 s on a busy host', [inCalm, busy, timeOut(3000, 4000)]],
  ['inconclusive', 'they time out on a disturbed host', [inCalm, disturbed, timeOut(3000, 4000)]],
  ['failed', 'requests time out for 9 s on a busy host', [inCalm, busy, timeOut(3000, 11_000)]],
  [
    'failed',
    'clients lose service after the procedure, when a server hangs',
    [
      ...lateOutage,
      event(18_000, { type: 'unresponsive', node: 'vault-2', from: faultOf(crash) + 8000 }),
    ],
  ],
  ['inconclusive', 'another process pauses a node, and a step fails', [paused, error('cluster')]],
  [
    'inconclusive',
    'another process pauses a node, and the limit is missed',
    [paused, recovery(1000)],
  ],
  ['inconclusive', 'a procedure is edited', [edited]],
  ['failed', 'a procedure is edited, and the limit is missed', [edited, recovery(1000)]],
  ['failed', 'clients lose service after the procedure, without a known cause', lateOutage],
  [
    'failed',
    'clients lose service after the procedure, when a server ends by itself',
    [...lateOutage, health('vault-3', undefined, 15_500)],
  ],
  [
    'failed',
    'a standby is killed, and then the leader ends by itself',
    [inCalm, health('vault-3', undefined, 500), bad(500, 1500)],
  ],
  [
    'failed',
    'a node is restarted on purpose, and then a step fails',
    [
      event(0, {
        type: 'restart',
        node: 'vault-1',
        from: faultOf(crash) - 100,
        to: faultOf(crash) + 3000,
      }),
      error('cluster'),
      without('fault'),
      without('step'),
    ],
  ],
])('the result is %s when %s', (result, _, spoils) => {
  expect(judgeSpoiled(...spoils).result).toBe(result)
})

test('"no outage" is not said about a time in which no client asked', () => {
  const [objective] = judgeRun(silent(3000, 3150)(inUsualCalm(crash))).objectives
  expect(objective).toMatchObject({ result: 'met', value: expect.toSatisfy((ms) => ms >= 190) })
  expect(objective?.measured).toMatch(/^no outage longer than \d+ ms$/)
})

test('the SLO is reported for the outage, and enforced before and after it', () => {
  const run = loadPlan(errors(load({})(crash)))
  const [outage] = judgeRun(run).timeline.outages
  const lost = run.load.map((each) => {
    return 'ms' in each && outage && each.at > outage.from && each.at < outage.to
      ? { ...each, ok: false }
      : each
  })
  const { result, latencies } = judgeRun({ ...run, load: lost })
  expect(result).toBe('passed')
  expect(latencies?.some(({ failed }) => failed > 100)).toBe(true)
})

test('stale reads at standbys are counted, with their age', () => {
  const { numbers, objectives } = judgeRun(lagging(standbysRead(crash)))
  expect(numbers.staleReads).toEqual({ count: 1, maxAgeMs: expect.closeTo(10) })
  expect(objectives.find(({ kind }) => kind === 'consistency')?.detail).toMatch(/^1 stale read /)
})

test('stale reads do not end an outage', () => {
  const late = operations(({ lane }, after) =>
    lane === 'read' && after > 0 && after < 5000 ? { outcome: 'ok', value: null } : undefined,
  )
  const { timeline } = judgeRun(late(steppedDown(standbysRead(crash))))
  expect(Math.max(...timeline.outages.map(({ to }) => to))).toBeGreaterThan(faultOf(crash) + 5000)
})

test('every reason has a defect that causes it', () => {
  const reasons = new Set(
    DEFECTS.map(([reason]) => reason).filter((reason) => reason !== 'nothing'),
  )
  expect([...reasons, ...LOCATION_REASONS, ...SNAPSHOT_REASONS].sort()).toEqual(
    [...Reason.options].sort(),
  )
})

test('steal time sets no failed request aside', () => {
  const run = load({})(crash)
  const from = faultOf(run) + 8000
  const host = [{ at: from + 1000, delayMs: 1, diskMs: 1, idle: 0.5, steal: 0.05 }]
  const failing = run.load.map((each) =>
    'ms' in each && each.at > from && each.at < from + 1000 ? { ...each, ok: false } : each,
  )
  for (const objective of [latency, errors]) {
    expect(judgeRun(objective({ ...run, host, load: failing })).reasons).toEqual(['disturbed'])
  }
})
