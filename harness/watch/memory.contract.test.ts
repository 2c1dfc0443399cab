import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { globSync, mkdtempDisposableSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { stringify } from 'yaml'
import { VaultApi } from '../cluster/vault/api.ts'
import { HttpClient } from '../lib/http.ts'
import { Secret } from '../lib/secret.ts'
import { pause, until } from '../lib/until.ts'
import { createContainer } from '../sandbox/engine/containers.ts'
import { connectEngine } from '../sandbox/engine/engine.ts'
import { buildRunLabels } from '../sandbox/engine/sweep.ts'
import { resolveImages } from '../sandbox/images/images.ts'

/** At the default rate. */
const PROBES_OF_8_HOURS = 2 * 8 * 3600
const TOKEN = 'of-a-dev-server'

test('the memory of a watch is flat over the probes of 8 h', async ({ annotate }) => {
  const engine = await connectEngine()
  const run = `watch-memory-${process.pid}`
  // A dev server has no disk, and so takes hundreds of probes a second.
  const options = ['-dev-tls-cert-dir=/tmp', '-dev-listen-address=0.0.0.0:8200']
  await using server = await createContainer(engine.docker, {
    name: `drill-${run}`,
    image: (await resolveImages(engine, ['vault'])).vault,
    command: ['server', '-dev-tls', '-dev-no-store-token', ...options],
    env: { VAULT_DEV_ROOT_TOKEN_ID: TOKEN },
    labels: buildRunLabels(run),
    network: { name: 'bridge' },
    publish: [8200],
  })
  await server.start()
  const endpoint = await server.endpoint(8200)
  const findCa = async () => {
    const ca = String(await server.read('/tmp/vault-ca.pem'))
    const api = new VaultApi('the server', new HttpClient({ ...endpoint, ca }), new Secret(TOKEN))
    await api.call('POST', 'secret/data/ready', { body: { data: {} } })
    return ca
  }
  using folder = mkdtempDisposableSync(join(tmpdir(), 'watch-'))
  const ca = await until('the server runs', findCa, { withinMs: 60_000, everyMs: 500 })
  const address = `https://127.0.0.1:${endpoint.port}`
  const dev = { address, nodes: { dev: address }, ca: 'ca.pem', path: 'secret/drill' }
  const project = { objectives: { rto: '10min', rpo: '1h' }, clusters: { dev } }
  writeFileSync(join(folder.path, 'ca.pem'), ca)
  writeFileSync(join(folder.path, 'vault-drill.yaml'), stringify(project))

  // V8 enlarges its young generation under load, whatever a program keeps.
  const node = ['--max-semi-space-size=2', join(import.meta.dirname, '../cli.ts')]
  const child = spawn(
    process.execPath,
    [...node, 'watch', 'dev', '--rate', '400', '--for', '8min'],
    {
      cwd: folder.path,
      env: { ...process.env, VAULT_TOKEN: TOKEN },
      stdio: ['pipe', 'ignore', 'inherit'],
    },
  )
  onTestFinished(() => void child.kill('SIGKILL'))
  const numberOf = (program: string, ...args: string[]) => Number(execFileSync(program, args))
  const samples: number[] = []
  for (let probes = 0; probes < PROBES_OF_8_HOURS; ) {
    await pause(5000)
    const [history] = globSync(join(folder.path, 'reports/2*/*/history.jsonl'))
    probes = history === undefined ? 0 : numberOf('grep', '-c', '"lane":"read"', history)
    samples.push(Math.round(numberOf('ps', '-o', 'rss=', '-p', String(child.pid)) / 1024))
  }
  child.stdin.write('end\n')
  await once(child, 'close')
  await annotate(`MiB: ${samples.join(' ')}`)
  const peakOf = (third: number) =>
    Math.max(...samples.filter((_, i) => Math.floor((3 * i) / samples.length) === third))
  expect(peakOf(2) - peakOf(1)).toBeLessThan(10)
})
