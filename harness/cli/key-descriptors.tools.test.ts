import { spawnSync } from 'node:child_process'
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'

const ROOT = join(import.meta.dirname, '../..')

/**
 * Runs a command in a new folder that has the file `key-shares`. Stand-ins for `programs` list their
 * open files in `inherited`, and then run their script.
 */
function observe(command: string, programs: Readonly<Record<string, string>>) {
  const cwd = mkdtempSync(join(tmpdir(), 'descriptors-'))
  onTestFinished(() => rmSync(cwd, { recursive: true }))
  mkdirSync(join(cwd, 'bin'))
  for (const [name, script] of Object.entries(programs)) {
    const text = `#!/bin/sh\nls -l /proc/$$/fd >> ${cwd}/inherited\nPATH=\${PATH#*:}\n${script}\n`
    writeFileSync(join(cwd, 'bin', name), text, { mode: 0o755 })
  }
  for (const file of ['drill', 'package-lock.json', 'compose/versions.env']) {
    cpSync(join(ROOT, file), join(cwd, file))
  }
  writeFileSync(join(cwd, 'key-shares'), 'a b c')
  const env = {
    ...process.env,
    PATH: `${cwd}/bin:${process.env.PATH}`,
    DOCKER_HOST: 'unix:///nowhere',
  }
  const { stdout } = spawnSync('bash', ['-c', command], { cwd, env, encoding: 'utf8' })
  return { stdout, inherited: readFileSync(join(cwd, 'inherited'), 'utf8') }
}

describe('the descriptor of the key shares', () => {
  test.each([0, 3, 9, 10, 63])('passes through the launcher to Node alone, as %i', (fd) => {
    const cli = `mkdir harness; echo 'console.log(require("fs").readFileSync(${fd}, "utf8"))' > harness/cli.ts`
    const command = `${cli}; ./drill snapshot test --shares-fd ${fd} ${fd}< key-shares`
    const { stdout, inherited } = observe(command, { npm: '', id: 'echo 1000' })
    expect(inherited).not.toContain('key-shares')
    expect(stdout).toBe('a b c\n')
  })

  test.each([
    '--shares-fd 0 < key-shares',
    '--shares-fd 3 3< key-shares 63<&3',
    '--shares-fd 60 --token-fd 70 --passphrase-fd 80 60< key-shares 70<&60 80< key-shares',
  ])('reaches no child of Node with %s', (options) => {
    const command = `node ${ROOT}/harness/cli.ts snapshot test ${ROOT}/fixtures/snapshots/openbao-shamir.snap --max-age 36500d ${options}`
    const { stdout, inherited } = observe(command, { gzip: 'exec gzip "$@"', git: 'exit 1' })
    expect(inherited).not.toContain('key-shares')
    expect(stdout).toContain('Docker is not installed')
  })
})
