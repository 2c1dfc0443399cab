import { expect, test } from 'vitest'
import { findDifference, isCheckable } from './expected.ts'

const done = (output: string) => ({ exitCode: 0, output })

test.each([
  ['`429`', done('vault-1 429')],
  ['`Voter true`', done('vault-1   Voter    true')],
  ['`Plan: … to destroy`', done('Plan: 1 to add, 0 to change, 1 to destroy.')],
  ['`--force`', done('use --force')],
  ['no `leader`', done('vault-1 silent')],
  ['two `standby`', done('standby\nstandby')],
  ['one `leader` and two `standby`', done('standby\nleader\nstandby')],
  ['`leader` or `standby`', done('standby')],
  ['`Enabled` in each line', done('key-1 Enabled\n\nkey-2 Enabled\n')],
  ['nothing', done(' \n')],
  ['exit status 2', { exitCode: 2, output: '' }],
  ['`sealed`, and exit status 2', { exitCode: 2, output: 'it is sealed' }],
  ['`nothing to replace`', done('the seal is ready\nnothing to replace')],
  ['`exit status 2`', done('the job ended with exit status 2')],
  [undefined, done('anything')],
])('%s is met', (sentence, ran) => {
  expect(findDifference(sentence, ran)).toBeUndefined()
})

test.each([
  ['`429`', done('14290'), 'expected `429`'],
  ['`a.c`', done('abc'), 'expected `a.c`'],
  ['`healthy`', done('vault-1 is not healthy'), 'expected `healthy`'],
  ['`sealed`', done("it isn't yet sealed"), 'expected `sealed`'],
  ['`one … three`', done('one\nthree'), 'expected `one … three`'],
  ['No `leader`', done('leader'), 'expected No `leader`'],
  ['two `standby`', done('standby\nstandby\nstandby'), 'expected two `standby`'],
  ['one `leader`, two `standby`', done('leader\nstandby'), 'expected two `standby`'],
  ['`leader` or `standby`', done('sealed'), 'expected `leader` or `standby`'],
  ['`Enabled` in each line', done('Enabled\nDisabled'), 'expected `Enabled` in each line'],
  ['`Enabled` in each line', done(''), 'expected `Enabled` in each line'],
  ['nothing', done('differs'), 'expected no output'],
  ['exit status 2', done(''), 'a command ended with exit status 0'],
  ['`200`', { exitCode: 7, output: '200' }, 'a command ended with exit status 7'],
  [
    '`exit status 2`',
    { exitCode: 2, output: 'exit status 2' },
    'a command ended with exit status 2',
  ],
  [undefined, { exitCode: 1, output: '' }, 'a command ended with exit status 1'],
])('%s is not met', (sentence, ran, difference) => {
  expect(findDifference(sentence, ran)).toBe(difference)
})

test.each([
  ['`429`', true],
  ['nothing', true],
  ['exit status 0', true],
  ['one `leader`, and the others `standby`', false],
  ['`sealed`, no `leader`, and exit status 2', true],
  ['all nodes are healthy', false],
  ['not `sealed`', false],
  ['`sealed` is never printed', false],
  ['at least two `standby`', false],
  ['3 `true`', false],
  ['nothing but `true`', false],
])('whether "%s" can be checked: %s', (sentence, is) => {
  expect(isCheckable(sentence)).toBe(is)
})
