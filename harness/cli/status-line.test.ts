import { stripVTControlCharacters } from 'node:util'
import { expect, test } from 'vitest'
import type { Job } from '../drill/run.ts'
import { StatusLine } from './status-line.ts'

const job = { label: 'leader-crash', scenario: {} } as Job
const load = { scenario: { load: {}, takesMs: 300_000 } } as Job

function linesOf(isShown: boolean, columns: number): readonly string[] {
  const written: string[] = []
  const write = (text: string) => written.push(text) > 0
  const status = new StatusLine([job, load], isShown, { columns, write })
  status.follow(job, { at: 0, type: 'phase', name: 'hold' })
  status.above(() => write('kill vault-1\n'))
  status.finish(job, 'failed')
  status.above(() => write('FAILED\n'))
  status.close()
  return written.map((text) => stripVTControlCharacters(text).replace('\r', ''))
}

test('a terminal shows below all other lines what each scenario does', () => {
  const status = '0 of 2 done · leader-crash: watching the service, 1 s'
  expect(linesOf(true, 80)).toEqual([
    ...['', 'kill vault-1\n', status],
    ...['', 'FAILED\n', '1 of 2 done, 1 not passed, about 5 min left', ''],
  ])
  expect(linesOf(true, 20)).toContain(status.slice(0, 19))
})

test('a log gets only whole lines', () => {
  expect(linesOf(false, 80)).toEqual(['kill vault-1\n', 'FAILED\n'])
})
