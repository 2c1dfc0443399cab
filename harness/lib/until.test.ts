import { expect, test } from 'vitest'
import { describeLastSeen, NotYet, until } from './until.ts'

test('a wait that times out reports the last observation', async () => {
  const probe = () => {
    throw new NotYet('it is sealed')
  }
  expect(await until('it serves', probe, { withinMs: 0 }).catch(describeLastSeen)).toBe(
    'it is sealed',
  )
  expect(describeLastSeen(new Error('it is gone', { cause: new Error('?') }))).toBe('it is gone')
})
