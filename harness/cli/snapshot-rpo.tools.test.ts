import { execFileSync } from 'node:child_process'
import { mkdirSync, mkdtempDisposableSync, utimesSync, writeFileSync } from 'node:fs'
import { open } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { callDrill } from '../../tests/support/call-drill.ts'
import { datedSnapshot } from '../../tests/support/dated-snapshot.ts'
import { minutes } from '../lib/time.ts'

const GPG = '--batch --quiet --no-symkey-cache --s2k-count 65536 --passphrase example --symmetric'

test('an encrypted file passes with the option that the verdict names', async () => {
  using stack = new DisposableStack()
  const home = stack.use(mkdtempDisposableSync(join(tmpdir(), 'gpg-'))).path
  const env = { ...process.env, GNUPGHOME: home }
  stack.defer(() => execFileSync('gpgconf', ['--kill', 'all'], { env }))
  const inHome = (path: string) => join(home, path)
  writeFileSync(inHome('passphrase'), 'example')
  writeFileSync(
    inHome('vault-drill.yaml'),
    'objectives: { rto: 30min, rpo: 75min }\nbackups: { location: backups }',
  )
  mkdirSync(inHome('backups'))
  for (const ageMinutes of [70, 40, 10]) {
    const [path, time] = [
      inHome(`backups/${100 - ageMinutes}.snap`),
      Date.now() - minutes(ageMinutes),
    ]
    writeFileSync(path, datedSnapshot(time))
    utimesSync(path, time / 1000, time / 1000)
  }
  const input = datedSnapshot(Date.now())
  writeFileSync(inHome('backups/100.snap.gpg'), execFileSync('gpg', GPG.split(' '), { input, env }))

  const command = ['snapshot', 'rpo', '--project', home, '--out', inHome('reports')]
  const { status, stdout } = await callDrill([...command, '--json'], env)
  const because = expect.stringContaining('--passphrase-fd')
  expect({ status, ...JSON.parse(stdout) }).toMatchObject({ status: 2, because })
  await using passphrase = await open(inHome('passphrase'))
  const measured = await callDrill([...command, '--passphrase-fd', String(passphrase.fd)], env)
  expect(measured).toMatchObject({ status: 0 })
})
