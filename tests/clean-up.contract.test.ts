import { expect, test } from 'vitest'
import { ofType } from '../harness/verdict/record/find-events.ts'
import type { Event } from '../harness/verdict/record/record.ts'
import { runIncidents } from './integration/run-incidents.ts'

test('the clean-up does not finish the work of a procedure that has stopped', async () => {
  const { verdict, printed, record } = await runIncidents('stopped')
  expect(verdict.result, printed).toBe('failed')
  const { events, history } = record
  const [error] = ofType(events, 'error')
  expect(error?.kind).toBe('step-failed')

  const cleanUp = events.slice(events.indexOf(error as Event))
  expect(ofType(cleanUp, 'healed')).toHaveLength(1)
  expect(ofType(cleanUp, 'probe')).toEqual([])
  const [node] = ofType(events, 'fault')[0]?.nodes ?? []
  const health = history.findLast(({ lane, key, value }) => {
    return lane === 'health' && key === node && value !== undefined
  })
  expect(health?.value).toBe('sealed')
})
