import { once } from 'node:events'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { SERVER_IMAGE } from '../../cluster/pod.ts'
import { Clock } from '../../lib/time.ts'
import { pause } from '../../lib/until.ts'
import { Container } from '../../sandbox/engine/containers.ts'
import { connectEngine } from '../../sandbox/engine/engine.ts'
import type { Application } from '../../verdict/record/applications.ts'
import { EventLog } from '../../verdict/record/event-log.ts'
import { ofType } from '../../verdict/record/find-events.ts'
import type { Sandbox } from '../library/sandbox.ts'
import { startCluster } from '../library/start.ts'
import { Applications } from './applications.ts'

let vault: Sandbox
beforeAll(async () => {
  vault = await startCluster()
})
afterAll(() => vault.stop())

const { signal } = new AbortController()

/** @param entry with paths below the folder that gets `files` */
function plan(files: Record<string, string>, entry: (folder: string) => Application) {
  const folder = mkdtempSync(join(tmpdir(), 'applications-'))
  mkdirSync(join(folder, 'logs'))
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text)
  const events = new EventLog(folder, new Clock())
  const planned = [entry(folder)]
  const applications = new Applications({
    holdMs: 3000,
    planned,
    limitMs: 0,
    cluster: vault.cluster,
    events,
    folder,
  })
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const close = async () => {
    await applications.close()
    return readFileSync(join(folder, `logs/app-${planned[0]?.name}-first.log`), 'utf8')
  }
  return { applications, events, close }
}

const inCompose = (name: string) => (folder: string) => ({
  name,
  compose: join(folder, 'compose.yaml'),
  setup: join(folder, 'setup.sh'),
})

test('a container reaches the load balancer, and nothing else', async () => {
  const { cluster } = vault
  await using ofHost = createServer((_, response) => response.end()).listen(0)
  await once(ofHost, 'listening')
  const { docker } = await connectEngine()
  const { network, url, createPod } = cluster.applications
  const { IPAM } = await docker.getNetwork(network).inspect()
  const container = { name: 'shop', image: SERVER_IMAGE, command: ['sleep', '99'], restart: 'no' }
  const containers = [{ ...container, env: {}, mounts: [], files: [] }]
  const pod = await createPod({ name: 'confined', volumes: {}, containers, onResponse() {} })
  const shop = pod.containers.get('shop')
  await shop?.start()
  const succeeds = async (script: string) =>
    (await shop?.exec(['sh', '-c', script], { withinMs: 20_000 }))?.exitCode === 0
  const calls = (address: string) => succeeds(`curl -sk -m 5 ${address}`)
  const firewall = cluster.firewall
  expect({
    balancer: await calls(url),
    node: await calls(`https://${await firewall.ip(cluster.nodes[0] ?? '')}:8200`),
    toxiproxy: await calls(`http://${await firewall.ip('balancer')}:8474`),
    aws: await calls(`http://drill-${cluster.data.run}-aws:4566`),
    host: await calls(
      `http://${IPAM?.Config?.[0]?.Gateway}:${(ofHost.address() as AddressInfo).port}`,
    ),
    firewall: await succeeds('iptables -F'),
    rawSocket: await succeeds('python3 -c "from socket import *; socket(AF_PACKET, SOCK_RAW)"'),
    sharedPrograms: await succeeds('test -w /opt/programs'),
  }).toEqual({
    ...{ balancer: true, node: false, toxiproxy: false, aws: false, host: false },
    ...{ firewall: false, rawSocket: false, sharedPrograms: false },
  })
  await pod.remove()
})

test.each(['1.1', '2'])('the relay keeps HTTP/%s, and reports only proof', async (version) => {
  const { url, createPod } = vault.cluster.applications
  const env = { ROOT: vault.cluster.data.rootToken.reveal() }
  const container = { name: 'shop', image: SERVER_IMAGE, command: ['sleep', '99'], restart: 'no' }
  const responses: string[] = []
  const pod = await createPod({
    name: `http-${version}`,
    volumes: {},
    containers: [{ ...container, env, mounts: [], files: [] }],
    onResponse: (response) => responses.push(response),
  })
  const shop = pod.containers.get('shop')
  await shop?.start()
  const script = `get() { curl -sk --http${version} -o /dev/null -w '%{http_version} ' -H "X-Vault-Token: $2" ${url}/v1/$1; }
    get sys/health $ROOT; get sys/internal/ui/mounts; get sys/mounts lost; get sys/mounts $ROOT`
  const result = await shop?.exec(['sh', '-c', script], { withinMs: 20_000 })
  expect(result?.output).toBe(`${version} `.repeat(4))
  await pod.remove()
  expect(responses).toEqual(['refused', 'served'])
})

test('a volume below /var/run is mounted where that symlink leads', async () => {
  const mounts = [{ volume: 'token', target: '/var/run/secrets', isReadOnly: false }]
  const container = { name: 'shop', image: SERVER_IMAGE, restart: 'no', env: {}, files: [] }
  const pod = await vault.cluster.applications.createPod({
    name: 'mounting',
    volumes: { token: [{ path: 'token', content: 'a' }] },
    containers: [{ ...container, mounts }],
  })
  const shop = new Container(
    (await connectEngine()).docker,
    `drill-${vault.cluster.data.run}-app-mounting-shop`,
  )
  expect((await shop.raw.inspect()).Mounts.map((each) => each.Destination)).toContain(
    '/run/secrets',
  )
  expect(String(await shop.read('/var/run/secrets/token'))).toBe('a')
  await pod.remove()
})

test('services start in order, share their volumes, and log no secret', async () => {
  const { applications, close } = plan(
    {
      'setup.sh': `vault kv put secret/shop password=swordfish
        mkdir in; vault token create -field=token > in/token; echo KEY=open-sesame > shop.env`,
      'compose.yaml': `services:
  shop:
    image: vault
    user: "1234"
    env_file: shop.env
    command: sh -c 'echo got $$(cat /out/password) $$KEY; touch /out/ready; exec sleep 99'
    volumes: ["./out:/out"]
    depends_on: { init: { condition: service_completed_successfully } }
    healthcheck: { test: [CMD, test, -e, /out/ready] }
  init:
    image: vault
    command: sh -c '! rm /in/token && VAULT_TOKEN=$$(cat /in/token) vault kv get -field=password secret/shop > /out/password'
    volumes: ["./in:/in:ro", "./out:/out"]`,
    },
    inCompose('ordered'),
  )
  await applications.start(signal)
  expect(await close()).toMatch(/^\S+Z shop: got \[secret\] \[secret\]$/m)
})

test('a restarted Agent has no secret ID, and the record has that symptom', async () => {
  const examples = join(import.meta.dirname, '../../../scenarios/applications')
  const { applications, events, close } = plan({}, () => ({
    name: 'agent',
    compose: join(examples, 'agent-template/compose.yaml'),
    setup: join(examples, 'setup.sh'),
  }))
  await applications.start(signal)
  await applications.restart('agent')
  await pause(13_000) // its check passes until the rendered value is 10 s old
  await close()
  expect(ofType(events.all, 'application-end')[0]?.symptoms).toEqual([
    'secret-id-missing',
    'backing-off',
  ])
})

test('with the setting that the result advises, a restarted Agent logs in again', async () => {
  const examples = join(import.meta.dirname, '../../../scenarios/applications')
  const read = (path: string) => readFileSync(join(examples, path), 'utf8')
  const keepsSecretId = 'config = {\nremove_secret_id_file_after_reading = false'
  const files = {
    'agent.hcl': read('agent-template/agent.hcl').replace('config = {', keepsSecretId),
    'compose.yaml': read('agent-template/compose.yaml'),
    'setup.sh': read('setup.sh'),
  }
  const { applications, events, close } = plan(files, inCompose('keeper'))
  await applications.start(signal)
  await applications.restart('keeper')
  await pause(13_000)
  await close()
  expect(ofType(events.all, 'application-end').flatMap(({ symptoms }) => symptoms)).toEqual([])
})

test('a failed script is an error of the input, with its last lines', async () => {
  const files = { 'setup.sh': 'echo $VAULT_TOKEN; vault read no/such/path; echo unreached' }
  const { applications } = plan(files, inCompose('broken'))
  await expect(applications.start(signal)).rejects.toThrow(
    /^the setup of broken has failed: .* exit status 2\n\[secret\]\n/,
  )
  await applications.close()
})

test('a command gets its files, and ends with its children', async () => {
  const server = 'require("http").createServer((_, r) => r.end()).listen(process.env.PORT)'
  const { applications, close } = plan({ 'setup.sh': 'echo a b > file' }, (folder) => ({
    name: 'local',
    command: `cat $DRILL_FILES/file; node -e '${server}' & echo port $PORT; wait`,
    url: 'http://localhost:$PORT/',
    folder,
    setup: join(folder, 'setup.sh'),
  }))
  await applications.start(signal)
  const [, port] = /a b\n.* port (\d+)/.exec(await close()) ?? []
  expect(port).toBeDefined()
  await expect(fetch(`http://localhost:${port}/`)).rejects.toThrow('fetch failed')
})
