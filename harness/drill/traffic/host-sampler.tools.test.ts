import { execFileSync } from 'node:child_process'
import { expect, test } from 'vitest'

test('the CPU time of a process counts once, although its parent inherits it', () => {
  // The shell 2 and its child 3 exit after 5 more ticks, and process 1 uses 1 tick itself.
  const script = `import runpy
sampler = runpy.run_path("sample-host.py")
process = lambda parent, ticks: sampler["Process"]("dockerd", parent, 0, ticks, "0")
before = {"1": process("0", 100), "2": process("1", 20), "3": process("2", 300)}
print(sampler["sum_by_owner"](before, {"1": process("0", 426)})["harness"] / sampler["TICK_MS"])`
  const options = { cwd: import.meta.dirname, encoding: 'utf8' } as const
  expect(Number(execFileSync('python3', ['-c', script], options))).toBe(6)
})
