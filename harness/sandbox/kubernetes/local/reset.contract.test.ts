import { afterAll, beforeAll, expect, test } from 'vitest'
import { TUNED_CLUSTER } from '../../../../tests/support/tuned-raft.ts'
import { createS3Client } from '../../../cluster/aws/aws.ts'
import { waitUntilClusterServes, waitUntilNodeServes } from '../../../cluster/form-cluster.ts'
import { NotYet, until } from '../../../lib/until.ts'
import { connectEngine } from '../../engine/engine.ts'
import { removeRun } from '../../engine/sweep.ts'
import { resolveImages } from '../../images/images.ts'
import type { SandboxOptions } from '../../stack.ts'
import { BUILT_IN_VALUES } from '../values.ts'
import { takeInventory } from './inventory.ts'
import { NODE_PORTS } from './kubernetes.ts'
import type { LocalCluster } from './local-cluster.ts'
import { signalServer } from './processes.ts'
import { reinstallVault, startKubernetesCluster } from './start.ts'

/** The tests share one Kubernetes cluster, and run in order. */

const run = `reset-test-${process.pid}`
const engine = await connectEngine()
let options: SandboxOptions
let cluster: LocalCluster

beforeAll(async () => {
  const images = await resolveImages(engine, [
    ...(['vault', 'localstack', 'toxiproxy', 'base', 'operator'] as const),
    'kubernetes',
  ])
  options = {
    run,
    product: 'vault',
    version: images.vault.version,
    cluster: { ...TUNED_CLUSTER, target: 'kubernetes', kubernetes: { values: BUILT_IN_VALUES } },
    images: { ...images, server: images.vault },
  }
  cluster = await startKubernetesCluster(engine, options)
})

afterAll(async () => {
  cluster?.close()
  await removeRun(engine.docker, run)
})

const reset = () => cluster.reset()
const restartsOf = async (node: string) =>
  (await cluster.pod(node))?.status.containerStatuses?.[0]?.restartCount

async function waitForRestart(node: string): Promise<void> {
  const hasRestarted = async () => {
    if ((await restartsOf(node)) !== 1) throw new NotYet('it is down')
  }
  await until(`${node} has restarted`, hasRestarted, { withinMs: 60_000 })
}

test('the load balancer forgets an unanswered connection attempt after 3 s', async () => {
  const read = 'sysctl -n net.netfilter.nf_conntrack_tcp_timeout_syn_sent'
  expect(Number(await cluster.kubernetes.control.script(read))).toBe(3)
})

test('a pod beside the leader reaches its Service without br_netfilter', async () => {
  const { kubernetes } = cluster
  // The setting belongs to the worker's network namespace. A host without the module lacks it.
  const disable = 'sysctl --ignore --write net.bridge.bridge-nf-call-iptables=0'
  for (const worker of kubernetes.workers) await kubernetes.host(worker).script(disable)
  const ip = await kubernetes.control.script(
    'kubectl -n vault get service vault-active -o jsonpath={.spec.clusterIP}',
  )
  // The leader's own call would prove nothing, because kube-proxy masquerades it.
  const nodeName = await cluster.findWorker(await cluster.waitForLeader())
  await kubernetes.control.script(
    `kubectl run caller --image vault-drill/pod:1 --overrides '${JSON.stringify({ spec: { nodeName } })}' &&
     kubectl wait --for condition=Ready pod/caller --timeout 60s`,
    90_000,
  )
  try {
    await kubernetes.control.script(`kubectl exec caller -- nc -w 5 ${ip} 8200 -e true`, 30_000)
  } finally {
    await kubernetes.control.script('kubectl delete pod caller --grace-period 1', 60_000)
  }
})

test('a reset replaces a pod that has crashed, and removes backups and the operator', async () => {
  const { ListObjectVersionsCommand } = await import('@aws-sdk/client-s3')
  const { bucket } = cluster.names
  await (await cluster.operator()).script(`echo | aws s3 cp - s3://${bucket}/backup`, 60_000)
  await (await cluster.rootShell('vault-2')).script('touch /tmp/left')
  await cluster.server('vault-1').kill('SIGKILL')
  await waitForRestart('vault-1')
  const untouched = (await cluster.pod('vault-2'))?.metadata.uid

  expect(await reset()).toBe(true)
  expect(await restartsOf('vault-1')).toBe(0)
  expect((await cluster.pod('vault-2'))?.metadata.uid).toBe(untouched)
  expect(await cluster.kubernetes.host('operator').state()).toBeUndefined()
  expect(await (await cluster.rootShell('vault-2')).script('ls /tmp')).not.toContain('left')
  using s3 = await createS3Client(cluster.data.awsUrl)
  const { Versions } = await s3.send(new ListObjectVersionsCommand({ Bucket: bucket }))
  expect(Versions).toBeUndefined()
})

test('a killed server is blamed on another process, unless a procedure was in its pod', async () => {
  const endWatch = await cluster.watch((act) => expect.fail(act))
  await signalServer(cluster, 'vault-2', 'SIGKILL')
  await waitForRestart('vault-2')
  endWatch()
  expect(await cluster.findLeftovers()).toMatchObject([{ kind: 'interference' }])
  await (await cluster.operator()).script('kubectl exec vault-2 -- true', 60_000)
  expect(await cluster.findLeftovers()).toEqual([])
  expect(await reset()).toBe(true)
})

/** Connects from a fixed port to the clients' Service. With TCP_REPAIR (19), closing sends nothing. */
async function abandonConnection(sourcePort: number): Promise<void> {
  const program = `import socket
client = socket.socket()
client.bind(("", ${sourcePort}))
client.settimeout(2)
client.connect(("${cluster.data.addresses.control}", ${NODE_PORTS.balancer}))
client.setsockopt(socket.IPPROTO_TCP, 19, 1)`
  await cluster.kubernetes.host('worker-1').script(`python3 -c '${program}'`)
}

test('after a reset, the source port of a hung connection does not lead to a deleted pod', async () => {
  const sourcePort = 20_000
  const leader = await cluster.waitForLeader()
  await abandonConnection(sourcePort)
  const network = await cluster.firewall.shell(leader)
  await network.script(`iptables -I OUTPUT -d ${cluster.data.addresses.control} -j DROP`)
  await cluster.deletePod(leader, 30_000, '?gracePeriodSeconds=1')
  await waitUntilNodeServes(cluster, leader, { withinMs: 60_000, everyMs: 100 })
  await waitUntilClusterServes(cluster, AbortSignal.timeout(60_000))
  await expect(abandonConnection(sourcePort)).rejects.toThrow(/unreachable|timed out/)

  expect(await reset()).toBe(true)
  await abandonConnection(sourcePort)
})

const RULE = 'FORWARD -d 192.0.2.1 -j DROP'

test.for([
  ['a new object', 'kubectl create configmap left', 'kubectl delete configmap left'],
  [
    'a changed Service',
    'kubectl -n vault label svc vault a=b',
    'kubectl -n vault label svc vault a-',
  ],
  ['a cordoned machine', 'kubectl cordon worker-1', 'kubectl uncordon worker-1'],
  ['a firewall rule', `iptables -A ${RULE}`, `iptables -D ${RULE}`],
] as const)('a reset is refused while there is %s', async ([, change, undo]) => {
  await cluster.kubernetes.control.script(change)
  expect(await reset()).toBe(false)
  await cluster.kubernetes.control.script(undo)
  const isAccepted = async () => {
    if (!(await reset())) throw new NotYet('it is refused') // a taint outlasts its cordon
  }
  await until('a reset is accepted', isAccepted, { withinMs: 30_000, everyMs: 500 })
})

test('without its namespace, a cluster still responds, and blames nobody', async () => {
  const endWatch = await cluster.watch((act) => expect.fail(act))
  await cluster.kubernetes.control.script('kubectl delete namespace vault', 120_000)
  endWatch()
  expect(await cluster.server('vault-0').state()).toBeUndefined()
  expect([...(await cluster.healths()).values()]).toEqual([undefined, undefined, undefined])
  expect(await (await cluster.rootShell('vault-0')).script(`ls ${cluster.paths.data}/`)).toBe('')
  expect(Object.keys(await cluster.logs())).toEqual(expect.arrayContaining([...cluster.nodes]))
  expect(await cluster.findLeftovers()).toEqual([])
  expect(await reset()).toBe(false)
})

test('a reinstallation leaves nothing, and may have another seal', async () => {
  const { kubernetes } = cluster
  await kubernetes.control.script(
    `kubectl create namespace left && kubectl -n left create configmap left &&
     kubectl create clusterrole left --verb=get --resource=pods && kubectl cordon worker-1`,
  )
  await cluster.need('power').turnOff('worker-2')

  cluster = await reinstallVault(cluster, {
    ...options,
    cluster: { ...options.cluster, seal: 'shamir' },
  })
  const paths = [...(await takeInventory(kubernetes)).keys()]
  expect(paths.filter((path) => path.includes('/left'))).toEqual([])
  const status = await cluster.vault('vault-2').call('GET', 'sys/seal-status')
  expect(status).toMatchObject({ type: 'shamir', sealed: false })
  expect(await reset()).toBe(true)
})
