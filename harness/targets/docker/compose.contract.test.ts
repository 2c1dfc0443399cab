import { spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { minutes, seconds } from '../../lib/time.ts'
import { until } from '../../lib/until.ts'

/** New versions are a part of `docker`, old ones a program of their own. */
const compose = [['docker', 'compose'], ['docker-compose']].find(
  ([program = '', ...args]) => spawnSync(program, [...args, 'version']).status === 0,
)

test('Docker Compose starts the stack, and a secret can be read, also after a restart', async ({
  skip,
}) => {
  if (compose === undefined)
    return skip('Docker Compose is missing: apt-get install docker-compose')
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
