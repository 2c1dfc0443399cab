import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { runInThisContext } from 'node:vm'
import { afterAll, expect, test } from 'vitest'
import { VaultApi } from '../../cluster/vault/api.ts'
import { HttpClient } from '../../lib/http.ts'
import { Secret } from '../../lib/secret.ts'
import { kill } from '../faults/processes.ts'
import type { Drill } from '../scenario/drill.ts'
import { runbook, wait } from '../scenario/steps.ts'
import { describeDrillError } from './describe-error.ts'
import { callProbe, createDrill, runCode } from './drill-api.ts'

const server = createServer(({ url = '', headers }, response) => {
  response.statusCode = url.endsWith('missing') ? 404 : 200
  response.end(JSON.stringify({ auth: { client_token: 'shop' }, sent: headers['x-vault-token'] }))
}).listen(0, '127.0.0.1')
await once(server, 'listening')
const endpoint = { host: '127.0.0.1', port: (server.address() as AddressInfo).port }
const rootToken = new Secret('root')
const api = new VaultApi('balancer', new HttpClient(endpoint, { keepAlive: false }), rootToken)

afterAll(() => void server.close())

type Code = (drill: Pick<Drill, 'vault' | 'vaultAs'>) => unknown

/** Creates the parts of a session that its Vault clients need. */
function openClients() {
  const { signal } = new AbortController()
  const context = {
    plan: {},
    cluster: { vault: () => api, endpoint: () => endpoint, data: { rootToken } },
    signal,
    closing: new AbortController(),
    probeRequests: new Set(),
  }
  const drill = createDrill(context as never, { faults: {} } as never)
  return {
    closing: context.closing,
    step: (code: Code) => runCode(drill, code),
    probe: (code: Code) => callProbe({ ...context, drill } as never, code, signal),
  }
}

const BACKUP = runbook('backup')

test.for<[string, Code]>([
  ['defines a step', () => void runbook('backup')],
  ['returns a step', () => BACKUP],
  ['returns a fault', () => kill('leader')],
  ['awaits a step', async ({ vault }) => [await vault.read('a'), await wait('5s')]],
])('running code that %s is a mistake', async ([, code]) => {
  await expect(openClients().step(code)).rejects.toThrow('so it would never run')
  expect(runbook('backup').type).toBe('procedure')
})

test.for(['step', 'probe'] as const)('a login applies until its %s returns', async (kind) => {
  const run = openClients()[kind]
  const sent: string[] = []
  const logIn: Code = async (drill) => {
    sent.push((await drill.vault.read('a')).sent)
    await drill.vault.approleLogin({ role_id: 'shop' })
    sent.push((await drill.vault.read('a')).sent)
    sent.push((await drill.vaultAs('other').read('a')).sent)
  }
  await run(logIn)
  await run(logIn)
  expect(sent).toEqual(['root', 'shop', 'other', 'root', 'shop', 'other'])
})

test.for(['step', 'probe'] as const)(
  'the clients of a %s work until the session closes',
  async (kind) => {
    const session = openClients()
    const kept: Drill['vault'][] = []
    await session[kind](({ vault, vaultAs }) => kept.push(vault, vaultAs('shop')))
    const readAll = () =>
      Promise.all(kept.map((vault) => vault.read('a').then(({ sent }) => sent, String)))
    expect(await readAll()).toEqual(['root', 'shop'])
    session.closing.abort('ended')
    expect(await readAll()).toEqual(['ended', 'ended'])
  },
)

test.for([
  'async ({ vault }) => { await vault.read("missing") }',
  '({ vault }) => vault.read("missing")',
])(
  "Vault's error in the step %s is recorded with its request, and not as an assertion",
  async (source) => {
    const code = runInThisContext(source, { filename: '/project/shop.scenario.ts' })
    const error = await openClients()
      .step(code)
      .catch((thrown) => thrown)
    expect(describeDrillError('cluster', error)).toEqual({
      type: 'error',
      blame: 'cluster',
      kind: 'other',
      message: 'balancer returned 404 for GET missing: no such path, or no data at it',
    })
  },
)
