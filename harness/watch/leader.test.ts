import { expect, test } from 'vitest'
import { LeaderTracker } from './leader.ts'

test.each<[string, [address: string, activeSince?: number][], string[]]>([
  ['responses of the leader and its standbys', [['a'], ['a', 1], ['a'], ['a', 1]], []],
  ['redacted addresses', [[''], ['', 1]], []],
  ['an election', [['a', 1], [''], [''], ['b'], ['b', 2]], ['lost', 'replaced']],
  ['a restart of the leader', [['a', 1], ['a'], ['a', 2]], ['reactivated']],
])('the changes of the leader are found in %s', (_, responses, changes) => {
  const tracker = new LeaderTracker()
  expect(
    responses.flatMap(([address, activeSince]) => tracker.observe({ address, activeSince }) ?? []),
  ).toEqual(changes)
})
