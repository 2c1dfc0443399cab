import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { parseDocument } from 'yaml'
import { type Container, createContainer } from '../../engine/containers.ts'
import { connectEngine } from '../../engine/engine.ts'
import { buildRunLabels, removeRun } from '../../engine/sweep.ts'
import { resolveImages } from '../../images/images.ts'
import { describeChart } from '../release.ts'
import { adaptValues } from '../values.ts'
import { buildHelmRules, HELM_RULES } from './helm-rules.ts'
import { CHART, readFolderFiles } from './install-vault.ts'

const TEAM = `
server:
  image: { repository: registry.acme.internal/vault, tag: 1.15.2 }
  nodeSelector: { pool: vault }
  dataStorage: { storageClass: gp3 }
  ha:
    enabled: true
    replicas: 5
    raft:
      enabled: true
      config: |
        storage "raft" {}
        listener "tcp" { tls_disable = 1 }
        service_registration "kubernetes" {}
`
const HELM = '/opt/kubernetes/helm'
const engine = await connectEngine()
const run = `helm${process.pid.toString(36)}`
let operator: Container

afterAll(() => removeRun(engine.docker, run))

beforeAll(async () => {
  const images = await resolveImages(engine, ['kubernetes', 'operator'])
  const common = { labels: buildRunLabels(run), network: { name: 'none' } }
  const source = { ...common, name: `drill-${run}-control`, image: images.kubernetes }
  const helm = await (await createContainer(engine.docker, source)).read(HELM)
  const { kubernetes } = adaptValues(TEAM, 'values.yaml')
  const installed = parseDocument(kubernetes.values)
  installed.setIn(['server', 'image', 'tag'], '1.21.4')
  installed.setIn(['server', 'ha', 'raft', 'config'], '# adapted')
  const wrapper = readFileSync(join(import.meta.dirname, 'operator/helm'))
  operator = await createContainer(engine.docker, {
    ...common,
    name: `drill-${run}-operator`,
    image: images.operator,
    files: [
      { path: HELM, content: helm, mode: 0o755 },
      { path: '/usr/bin/helm', content: wrapper, mode: 0o755 },
      { path: HELM_RULES, content: buildHelmRules(String(installed), kubernetes) },
      { path: '/chart/Chart.yaml', content: describeChart('vault') },
      { path: '/team.yaml', content: TEAM },
      ...readFolderFiles(join(import.meta.dirname, '../chart'), '/chart'),
    ],
  })
  await operator.start()
  await operator.script(`helm package /chart && mv vault-*.tgz ${CHART}`, 60_000)
})

/** The values that reach the chart. */
async function install(options: string, input = 'true') {
  const helm = `helm install vault hashicorp/vault --dry-run=client --output=json ${options}`
  return JSON.parse(await operator.script(`${input} | ${helm}`, 60_000)).config.server
}

test("the team's file gets the replacements that the run declares", async () => {
  const server = await install('-f /team.yaml')
  expect(server).toMatchObject({
    image: { repository: 'registry.acme.internal/vault', tag: '1.21.4' },
    ha: { replicas: 3, raft: { config: '# adapted' } },
  })
  expect([server.nodeSelector, server.dataStorage]).toEqual([
    undefined,
    { mountPath: '/vault/data' },
  ])
})

test.each([
  ['--set server.image.tag=1.15.2', { image: { tag: '1.15.2' } }],
  ['--set=server.ha.replicas=1,server.logLevel=debug', { ha: { replicas: 1 }, logLevel: 'debug' }],
  ['--set-json server.service.targetPort=9', { service: { targetPort: 9 } }],
])('%s wins', async (options, server) => {
  expect(await install(`--values=/team.yaml ${options}`)).toMatchObject(server)
})

test('another tag in the file wins', async () => {
  const { image } = await install('-f -', 'sed s/1.15.2/2.0.1/ /team.yaml')
  expect(image.tag).toBe('2.0.1')
})

test('--set loses where the sandbox has to differ', async () => {
  const { dataStorage } = await install('-f /team.yaml --set server.dataStorage.storageClass=io2')
  expect(dataStorage.storageClass).toBeUndefined()
})

test('forgotten values are not supplied', async () => {
  await expect(install('--set server.image.tag=2.0.1')).rejects.toThrow('ended with 1')
})

test('a forgotten server configuration is not supplied', async () => {
  const installed = install('--set server.ha.enabled=true,server.ha.raft.enabled=true')
  await expect(installed).rejects.toThrow('server.ha.raft.config differs')
})

test('another server configuration is refused, and not replaced silently', async () => {
  const edited = install('-f -', 'sed /service_registration/d /team.yaml')
  await expect(edited).rejects.toThrow('server.ha.raft.config differs')
})
