import { spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { parse, stringify } from 'yaml'
import { type Sandbox, startCluster } from '../index.ts'
import { HOME } from '../lib/files.ts'
import { hours } from '../lib/time.ts'
import { listKeys } from '../vault/api.ts'

/** The disposable Kubernetes stands for the user's. The drill has only `kubectl`, addresses and a token. */

const POLICY = `
path "secret/data/guest/*" { capabilities = ["create", "read", "update", "delete"] }
path "secret/metadata/guest/*" { capabilities = ["list", "delete"] }
path "secret/data/consent" { capabilities = ["read"] }
path "sys/storage/raft/configuration" { capabilities = ["read"] }
path "sys/storage/raft/autopilot/state" { capabilities = ["read"] }`

const folder = mkdtempSync(join(tmpdir(), 'pods-'))
afterAll(() => rmSync(folder, { recursive: true }))

let vault: Sandbox
let token: string

const call = <T>(path: string, body: object) =>
  vault.cluster.vault('balancer').call<T>('POST', path, { body })

function drill(...args: readonly string[]) {
  const env = {
    ...{ ...process.env, NO_COLOR: '1', VAULT_TOKEN: token, DOCKER_HOST: 'unix:///nowhere' },
    ...{ PATH: `${folder}:${process.env.PATH}`, KUBECONFIG: join(folder, 'kubeconfig') },
  }
  const command = [join(import.meta.dirname, '../cli.ts'), 'run', '--on', 'staging', ...args]
  const { status, stdout, stderr } = spawnSync(process.execPath, command, { cwd: folder, env })
  return { status, output: `${stdout}${stderr}` }
}

beforeAll(async () => {
  vault = await startCluster({ product: 'vault', on: 'kubernetes' })
  const { cluster } = vault
  await call('sys/policies/acl/guest', { policy: POLICY })
  type Created = { readonly auth: { readonly client_token: string } }
  token = (await call<Created>('auth/token/create', { policies: ['guest'] })).auth.client_token
  const operator = await cluster.operator()
  const kubeconfig = String(await operator.read(`${HOME}/.kube/config`))
  const urlOf = (name: string) => {
    const { host, port, ca } = cluster.endpoint(name)
    return `${ca ? 'https' : 'http'}://${host}:${port}`
  }
  const namespace = cluster.need('workloads').namespace
  const staging = {
    ...{ address: urlOf('balancer'), ca: vault.env.VAULT_CACERT, path: 'secret/guest' },
    nodes: Object.fromEntries(cluster.nodes.map((node) => [node, urlOf(node)])),
    kubectl: { context: parse(kubeconfig)['current-context'], namespace },
    ...{ consent: 'secret/consent', backups: 'vault.snap' },
  }
  const project = {
    objectives: { rto: '30min', rpo: '1h', failover: '1min' },
    clusters: { staging },
  }
  const headers = { 'X-Vault-Token': cluster.data.rootToken.reveal() }
  const save = { method: 'GET', path: '/v1/sys/storage/raft/snapshot', headers, withinMs: 30_000 }
  writeFileSync(join(folder, 'vault.snap'), (await cluster.vault('balancer').http.send(save)).body)
  writeFileSync(join(folder, 'vault-drill.yaml'), stringify(project))
  writeFileSync(join(folder, 'kubeconfig'), kubeconfig, { mode: 0o600 })
  writeFileSync(join(folder, 'kubectl'), await operator.read('/opt/kubernetes/kubectl'), {
    mode: 0o755,
  })
  return () => vault.stop()
})

test('a pod is deleted only with a consent that names the UID of its namespace', async () => {
  const { output: proposal } = drill('pod-deleted')
  expect(proposal).toContain('has no consent')
  const fields = [...proposal.matchAll(/(\w+)=(\S*)/g)].map(([, key, value]) => [key, value])
  const consent = { ...Object.fromEntries(fields), until: new Date(Date.now() + hours(1)) }

  await call('secret/data/consent', { data: { ...consent, namespace_uid: 'of-production' } })
  expect(drill('pod-deleted').output).toContain('"namespace_uid" of the consent does not name')

  await call('secret/data/consent', { data: consent })
  expect(drill('leader-crash').output).toContain('your pods offer only pod-deleted')

  const [, code = ''] = /--yes (\w+)/.exec(drill('pod-deleted').output) ?? []
  const { status, output } = drill('pod-deleted', '--yes', code)
  expect(status, output).toBe(0)
  expect(output).toMatch(/seen: Kubernetes has (no|another) pod/)
  vault.cluster.vault('balancer').http.close() // its connection leads to the deleted pod
  expect(await listKeys(vault.cluster.vault('balancer'), 'secret/metadata/guest')).toEqual([])
})
