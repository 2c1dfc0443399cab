import { expect, test } from 'vitest'
import { findExternalPodChanges, type PodObject } from './others.ts'

type Change = {
  readonly uid?: string
  readonly restarts?: number
  readonly exitCode?: number
  readonly reason?: string
}

const pod = (i: number, change: Change = {}, worker = i): PodObject => {
  const { uid = `${i}`, restarts = 0, exitCode = 137, reason = 'Error' } = change
  const status = {
    restartCount: restarts,
    state: {},
    lastState: restarts === 0 ? {} : { terminated: { exitCode, reason } },
  }
  return {
    metadata: { name: `vault-${i}`, uid },
    spec: { nodeName: `worker-${worker}` },
    status: { containerStatuses: [status] },
  }
}

const killed = { restarts: 1 }
const deleted = { uid: 'new' }
const event = (reason: string) => ({ reason, involvedObject: { name: 'vault-1' } })

test.each<
  [string, Change, Partial<Parameters<typeof findExternalPodChanges>[0]>, readonly string[]]
>([
  ['nothing when nothing has changed', {}, {}, []],
  ['a server that was killed', killed, {}, ['killed vault-1']],
  ['no pod that was deleted', deleted, {}, []],
  ['no server that the run itself has killed', killed, { touched: new Set(['vault-1']) }, []],
  [
    'a server beside the one that the run has killed',
    killed,
    { touched: new Set(['vault-0']) },
    ['killed vault-1'],
  ],
  [
    'no server on a host that the run has broken',
    killed,
    { before: [pod(0), pod(1, {}, 0)], touched: new Set(['vault-0']) },
    [],
  ],
  ['no server that was killed before the run', killed, { before: [pod(0), pod(1, killed)] }, []],
  ['no server that ended by itself', { restarts: 1, exitCode: 1 }, {}, []],
  ['no server without memory', { restarts: 1, reason: 'OOMKilled' }, {}, []],
  ['no server that Kubernetes has killed', killed, { events: [event('Killing')] }, []],
])('finds %s', (_, change, more, expected) => {
  const seen = { before: [pod(0), pod(1)], after: [pod(0), pod(1, change)] }
  const usual = { events: [], touched: new Set<string>() }
  expect(findExternalPodChanges({ ...seen, ...usual, ...more })).toEqual(expected)
})
