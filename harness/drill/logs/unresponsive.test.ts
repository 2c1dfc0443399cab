import { expect, test } from 'vitest'
import { findCompleteDump } from './unresponsive.ts'

const DUMP = 'goroutine 1 [running]:\nmain()\n\ngoroutine 2 [select]:\nraft()'
const LINE = `${JSON.stringify({ '@message': DUMP })}\n`

test.for([
  ['a whole line of JSON', LINE, LINE, DUMP],
  ['a part of that line', LINE.slice(0, 70), LINE.slice(0, 70), undefined],
  ['a text that is still growing', `${DUMP}\n`, DUMP.slice(0, 30), undefined],
  ['a text that has stopped growing', `${DUMP}\n`, `${DUMP}\n`, DUMP],
] as const)('only a complete dump is saved: %s', ([, log, earlier, dump]) => {
  expect(findCompleteDump(log, earlier)).toBe(dump)
})
