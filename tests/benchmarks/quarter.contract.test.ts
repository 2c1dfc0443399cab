import { expect, test } from 'vitest'
import { benchmarkQuarter } from './quarter.ts'

test('generated nights of real size are collected, verified and archived', async () => {
  const [collected, ...rest] = await benchmarkQuarter(2)
  expect(collected).toMatch(
    /^collect 2 nights of (29|3\d)[\d.]* MB: .+, peak RSS \d+ MB, disk [67]\d/,
  )
  expect(rest).toHaveLength(4)
})
