import { execFileSync } from 'node:child_process'
import { expect, test } from 'vitest'

/** Runs Python with the sampler's definitions, and returns what it prints. */
function runInSampler(code: string): string {
  const script = `__name__ = "test"\nexec(open("sample-host.py").read())\n${code}`
  const options = { cwd: import.meta.dirname, encoding: 'utf8' } as const
  return execFileSync('python3', ['-c', script, 'no-pid', 'no-start'], options).trim()
}

test('the CPU time of a process counts once, although its parent inherits it', () => {
  // The shell 2 and its child 3 exit after 5 more ticks, and process 1 uses 1 tick itself.
  const ticks = runInSampler(`
process = lambda parent, ticks: Process("dockerd", parent, 0, ticks, "0")
before = {"1": process("0", 100), "2": process("1", 20), "3": process("2", 300)}
print(sum_by_owner(before, {"1": process("0", 426)})["harness"] / TICK_MS)`)
  expect(Number(ticks)).toBe(6)
})

const ID = 'a'.repeat(64)

test.each([
  ['containerd-shim', ID],
  ['containerd-shim > runc', ID],
  ['containerd-shim > runc > exe', ID],
  ['conmon > crun', ID],
  ['dockerd > containerd', 'harness'],
  ['dockerd > iptables', 'harness'],
  ['bash > grep', ''],
])('the owner of %s, with the ID of a container in all arguments', (ancestry, owner) => {
  const found = runInSampler(`
read = lambda path: "-id\\0${ID}\\0" if path.endswith("cmdline") else ""
names = "${ancestry}".split(" > ")
processes = {str(i + 1): Process(name, str(i), 0, 0, "0") for i, name in enumerate(names)}
print(find_owner(str(len(names)), processes))`)
  expect(found).toBe(owner)
})
