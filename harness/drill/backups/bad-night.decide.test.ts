import { testDecision } from '../../../tests/support/test-decision.ts'
import { Unchecked } from '../checks/check.ts'
import { type BadNight, checkBadNight } from './bad-night.decide.ts'

const backup = (name: string, id = name, atSeconds = 1) => {
  return { name, path: name, atSeconds, backup: id, savedAtMs: 1000 }
}
const other = (name: string, atSeconds = 11) => ({ name, path: name, atSeconds, is: 'empty' })
const [older, newer] = [backup('1.snap', 'same'), backup('2.snap', 'same')]
const before = [older, newer, other('job.log', 1), other('old.snap', 1)]
const SAFE = 'it ended with an error, and kept 2 earlier backups'

const judge = (night: Partial<BadNight>) =>
  checkBadNight({ begunMs: 10_000, ending: 'error', refusals: 1, before, after: before, ...night })

testDecision(judge, [
  ['the job fails, and changes nothing', [{}], SAFE],
  [
    'it writes a log, a lock and a temporary file',
    [{ after: [older, newer, other('job.log'), other('lock'), other('3.snap.tmp')] }],
    SAFE,
  ],
  ['it renames a backup', [{ after: [backup('1.snap.gz', 'same'), newer] }], SAFE],
  [
    'it keeps retrying',
    [{ ending: { stoppedAfterMs: 60_000 } }],
    'it was still trying after 1 min, and was stopped, and kept 2 earlier backups',
  ],
  ['it hides the error', [{ ending: 'success' }], new Error('it ended without an error')],
  [
    'it leaves an invalid backup',
    [{ after: [...before, other('3.snap')] }],
    new Error('it stored 3.snap, which is empty'),
  ],
  [
    'its names have no extension',
    [{ before: [backup('raft-1')], after: [backup('raft-1'), other('lock'), other('raft-22')] }],
    new Error('it stored raft-22, which is empty'),
  ],
  [
    'it deletes before it saves',
    [{ after: [newer] }],
    new Error('it destroyed 1 earlier backup, such as 1.snap, although it had no new one'),
  ],
  [
    'it overwrites a backup',
    [{ ending: 'success', after: [older, other('2.snap')] }],
    new Error(
      'it ended without an error; it destroyed 1 earlier backup, such as 2.snap, although it had no new one; it stored 2.snap, which is empty',
    ),
  ],
  [
    'it fails before its request',
    [{ refusals: 0 }],
    new Unchecked('no server logged a snapshot request of the job'),
  ],
  [
    'it deletes a backup, and ends before its request',
    [{ refusals: 0, ending: 'success', after: [newer] }],
    new Error('it destroyed 1 earlier backup, such as 1.snap, although it had no new one'),
  ],
  [
    'a retry gets a snapshot',
    [{ ending: 'success', after: [...before, { ...backup('3.snap'), savedAtMs: 10_000 }] }],
    new Unchecked('the job got a snapshot in spite of the refusal'),
  ],
  ['no backup exists', [{ before: [] }], new Unchecked('the job has stored no backup before')],
])
