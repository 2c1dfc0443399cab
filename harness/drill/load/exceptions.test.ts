import { expect, test } from 'vitest'
import {
  dateUncaught,
  findTeardownException,
  listUncaught,
  shortenException,
} from './exceptions.ts'

test.for([
  ['a thrown text', 'no\nway', 'no way'],
  ['a long message', 'a'.repeat(300), 'a'.repeat(200)],
  [
    'a stack that begins in k6',
    'GoError: bad JSON at line 1\n\tat reflect.methodValueCall (native)\n\tat shop (file:///load/files/a/shop.js:7:43(6))\n\tat file:///load/main.js:54:29(14)\n',
    'GoError: bad JSON at line 1 (a/shop.js:7)',
  ],
] as const)('%s is shortened', ([, stack, short]) => {
  expect(shortenException(stack)).toBe(short)
})

/** As k6 1.2.3 prints it, without its escapes. */
const LOG = `k6 v1.2.3
time="1970-01-01T00:00:08Z" level=error msg="Error: of an iteration  at file:///load/files/s.js:2:4(3) " source=console
time="1970-01-01T00:00:08Z" level=error msg="Error: "timer"  at file:///load/files/s.js:12:48(3) " executor=constant-vus scenario=a source=stacktrace
time="1970-01-01T00:00:20Z" level=error msg="Uncaught (in promise) Error: b  at file:///load/files/s.js:11:67(3) " executor=constant-vus scenario=b
time="1970-01-01T00:00:21Z" level=error msg="thresholds on metrics 'a' have been crossed"`

test('the log adds only the exceptions that the main module could not catch', () => {
  expect(listUncaught(LOG).map(({ text }) => text)).toEqual([
    'Error: "timer" (s.js:12)',
    'Uncaught (in promise) Error: b (s.js:11)',
  ])
})

test('the exception of teardown() is found, and no other exception', () => {
  const line = `time="1970-01-01T00:00:30Z" level=error msg="teardown() threw: Error: lost  at teardown (file:///load/files/s.js:9:4(3)) " source=console`
  expect(findTeardownException(`${LOG}\n${line}\n${LOG}`)).toBe('Error: lost (s.js:9)')
  expect(findTeardownException(LOG)).toBeUndefined()
})

test('an uncaught exception begins with the oldest request that was pending in its second', () => {
  const requests = [2900, 3100].map((at) => ({ at, ms: 5000, operation: 'read', ok: false }))
  expect(dateUncaught(LOG, requests, (utc) => utc)).toMatchObject([
    { at: 3100, to: 9000 },
    { at: 20_000, to: 21_000 },
  ])
})
