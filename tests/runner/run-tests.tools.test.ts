import { mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { CHECKOUT } from '../support/checkout.ts'
import { runShell, shell } from '../support/run-shell.ts'

const projects = ['unit', 'unit:alone', 'cases', 'scenarios'].map((name) => ({
  test: { name, include: [`*.${name.replace(':', '.')}.mjs`], globals: true },
}))

const FILES = {
  '.gitignore': '*',
  'vitest.config.mjs': `export default ${JSON.stringify({ test: { projects } })}`,
  'never.scenarios.mjs': "throw new Error('not even --all runs this project')",
  'run.mjs': `import { runTests } from ${JSON.stringify(join(import.meta.dirname, './run-tests.ts'))}
    const CASES = [{ id: 'good/1' }, { id: 'bad/1', needs: 'INPUT' }]
    process.exit(await runTests(JSON.parse(process.argv[2]), CASES))`,
  'good.unit.mjs': "test('passes', () => {})",
  'good.unit.alone.mjs': "test('passes', () => {})",
  'skips.unit.mjs': "test('passes', () => {}); test.skip('needs a tool', () => {})",
  'hook.unit.mjs': "test('passes', () => {}); afterAll(() => expect(1).toBe(2))",
  'crashes.unit.mjs': "test('is killed', () => process.kill(process.pid, 'SIGKILL'))",
  'snapshot.unit.mjs': "test('has no snapshot', () => expect(1).toMatchSnapshot())",
  'rejects.unit.mjs': `test('passes', () => {
    Promise.reject(new Error('unhandled'))
    return new Promise((resolve) => setTimeout(resolve))
  })`,
  'all.cases.mjs': "test('good/1', () => {}); test('bad/1', () => expect(1).toBe(2))",
}

const commit = 'git -c user.name=a -c user.email=a commit --no-gpg-sign --allow-empty -m a'

async function createRepository(files: Readonly<Record<string, string>>): Promise<string> {
  const folder = mkdtempSync(join(tmpdir(), 'run-tests-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text)
  symlinkSync(join(CHECKOUT, 'node_modules'), join(folder, 'node_modules'))
  await shell(`git init; ${commit}`, folder)
  return folder
}

const runCommand = (...filters: readonly string[]) =>
  `node run.mjs '${JSON.stringify({ filters, all: true, resume: true })}'`

test('the summary and the exit code account for failures, skips and other commits', async () => {
  const folder = await createRepository(FILES)
  const resume = (...filters: readonly string[]) =>
    runShell(`INPUT=given ${runCommand(...filters)}`, folder)

  const first = await resume()
  expect(first.printed).toContain('not run: skips.unit.mjs\n  needs a tool (skipped)')
  expect(first.printed).toMatch(/^unit +2 +4 +1 .* \w{8}\ncases +1 +1 +0 .* \w{8}\n$/m)
  expect(first.status).toBe(1)
  expect(await resume('skips')).toMatchObject({ status: 2 })

  // The file is ignored, so the test now passes on the same commit, as a flaky test would.
  writeFileSync(join(folder, 'all.cases.mjs'), "test('good/1', () => {}); test('bad/1', () => {})")
  expect(await resume('bad/1')).toMatchObject({ status: 1 })
  await shell(commit, folder)
  expect(await resume('bad/1')).toMatchObject({ status: 0 })
  expect(await resume('cases')).toMatchObject({ status: 2 })
})

test('a case without its private input is listed, and counts only if a filter names it', async () => {
  const files = Object.entries(FILES).filter(([name]) => !name.includes('.unit.'))
  const folder = await createRepository(Object.fromEntries(files))
  expect(await runShell(runCommand(), folder)).toEqual({
    status: 0,
    printed: expect.stringContaining('not run: bad/1\n  needs INPUT'),
  })
  expect(await runShell(runCommand('bad/1'), folder)).toMatchObject({ status: 2 })
  expect(await runShell(`INPUT=given ${runCommand()}`, folder)).toMatchObject({ status: 1 })
})
