import { spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { ensureTool } from '../../lib/packages/packages.ts'
import { minutes, seconds } from '../../lib/time.ts'
import { until } from '../../lib/until.ts'

/** Compose v2 is a plugin of `docker`, and v1 is the separate program `docker-compose`. */
const hasPlugin = spawnSync('docker', ['compose', 'version']).status === 0
const compose = hasPlugin ? ['docker', 'compose'] : ['docker-compose']

test('Docker Compose starts the stack, and a secret can be read, also after a restart', async () => {
  if (!hasPlugin) await ensureTool('docker-compose', ['version'], ['docker-compose'])
  const cwd = mkdtempSync(join(tmpdir(), 'compose-'))
  onTestFinished(() => rmSync(cwd, { recursive: true }))
  const run = (program: string, ...args: readonly string[]): string => {
    const { status, stdout, stderr } = spawnSync(program, args, { cwd, encoding: 'utf8' })
    if (status !== 0) throw new Error(`${args.join(' ')}: ${stdout}${stderr}`)
    return stdout
  }
  const [program = '', ...first] = compose
  const call = (...args: readonly string[]) => run(program, ...first, ...args)
  const read = () =>
    until(
      'the secret is read',
      async () =>
        call('exec', '-T', 'operator', 'vault', 'kv', 'get', '-field=text', 'secret/welcome'),
      { withinMs: minutes(3), everyMs: seconds(2) },
    )

  const cli = join(import.meta.dirname, '../../cli.ts')
  run(process.execPath, cli, 'up', '--compose', cwd, '--product', 'openbao', '--offline')
  onTestFinished(() => void call('down', '--volumes', '--timeout', '2'))
  call('up', '--detach')
  expect(await read()).toBe('It works.')
  call('stop', '--timeout', '5')
  call('up', '--detach')
  expect(await read()).toBe('It works.')
})
