import { expect, test } from 'vitest'
import { withProgress } from './progress.ts'
import { NotYet, pause, until } from './until.ts'

test('long work prints its state in whole lines, and nothing after it has failed', async () => {
  const lines: string[] = []
  const waitFor = (pattern: RegExp) => {
    const probe = () => {
      if (!lines.some((line) => pattern.test(line))) throw new NotYet(lines.join())
    }
    return until(`a line is ${pattern}`, probe, { withinMs: 10_000 })
  }
  const work = withProgress(
    'Restore',
    async (progress) => {
      await waitFor(/^Restore: running \(.+\)$/)
      progress(() => 'half')
      await waitFor(/^Restore: half \(.+\)$/)
      throw new Error('refused')
    },
    { everyMs: 1, print: (line) => void lines.push(line) },
  )
  await expect(work).rejects.toThrow('refused')
  const { length } = lines
  await pause(20)
  expect(lines).toHaveLength(length)
})
