/**
 * Prepares a Kubernetes cluster for the next scenario: `resetVault` keeps Vault, `emptyKubernetes`
 * deletes it. Both verify their result, so that no leftover can affect the next verdict.
 */

import { emptyBucket } from '../../../cluster/aws/aws.ts'
import { listVolume } from '../../../cluster/backup-store.ts'
import { waitUntilClusterServes, waitUntilNodeServes } from '../../../cluster/form-cluster.ts'
import { relieveFirstNode, stepDown } from '../../../cluster/hand-over.ts'
import { endTripledTimeouts } from '../../../cluster/raft-timing.ts'
import { seconds } from '../../../lib/time.ts'
import { NotYet, until } from '../../../lib/until.ts'
import { Container } from '../../engine/containers.ts'
import { RUN } from '../../engine/sweep.ts'
import type { PodObject } from '../others.ts'
import { diffInventories, type Inventory, takeInventory } from './inventory.ts'
import type { Kubernetes } from './kubernetes.ts'
import type { KubernetesStack } from './stack.ts'

/** Objects that Kubernetes recreates after a fault. Health checks and `areAsInstalled` cover them. */
const REPLACEABLE =
  /\/(pods\/(vault|openbao)-[012]|persistentvolumeclaims\/data-(vault|openbao)-[012])$|\/(persistentvolumes|endpoints|endpointslices)\//

/**
 * Keeps Vault with its data, and removes all shells, the backups, the events and the logs.
 * @param installed the objects after the installation
 * @returns false if the scenario left other changes, so that Vault cannot be reused
 */
export async function resetVault(cluster: KubernetesStack, installed: Inventory): Promise<boolean> {
  const { kubernetes, data } = cluster
  const changed = diffInventories(installed, await takeInventory(kubernetes))
  if (changed.some((path) => !REPLACEABLE.test(path))) return false
  if (!(await areAsInstalled(cluster)) || (await cluster.findLeftovers()).length > 0) return false
  if (await hasBackupsInVolumes(cluster)) return false
  const [, , isClean] = await Promise.all([
    removeContainers(cluster, (name) => /^(aws$|transit)/.test(name)),
    emptyBucket(data.awsUrl, cluster.names.bucket),
    areHostsClean(kubernetes),
    ...cluster.nodes.map((node) => renewPod(cluster, node)),
  ])
  if (!isClean) return false
  await waitUntilClusterServes(cluster, AbortSignal.timeout(seconds(30) + cluster.electionSlackMs))
  // After a restart, the kubelet would back off at the pod's next crash.
  await relieveFirstNode(cluster, (node) => stepDown(cluster, node))
  await endTripledTimeouts(cluster) // it also reads each server's timing while the logs have it
  await forgetHistory(cluster)
  cluster.touched.clear()
  return true
}

/** A procedure can store a backup in a data claim without a change of any object. */
async function hasBackupsInVolumes(cluster: KubernetesStack): Promise<boolean> {
  const folder = cluster.names.backupFolder
  if (folder === undefined) return false
  const volumes = await cluster.findVolumeFolders(folder)
  return (await Promise.all(volumes.map((each) => listVolume(each, folder)))).flat().length > 0
}

/** Whether all pods match the StatefulSet's template, and there is one volume per node. */
async function areAsInstalled(cluster: KubernetesStack): Promise<boolean> {
  type Set = { readonly status: { readonly updatedReplicas?: number } }
  const { kubernetes, namespace, helm, nodes } = cluster
  const set = await kubernetes.get<Set>(
    `/apis/apps/v1/namespaces/${namespace}/statefulsets/${helm.fullName}`,
  )
  const volumes = await kubernetes.list('/api/v1/persistentvolumes')
  return set?.status.updatedReplicas === nodes.length && volumes.length === nodes.length
}

/** Replaces a pod that has restarted, because the kubelet would back off after its next crash. */
async function renewPod(cluster: KubernetesStack, node: string): Promise<void> {
  const old = await cluster.pod(node)
  if (old?.status.containerStatuses?.[0]?.restartCount === 0) return
  // A grace period of 1 s cuts `preStop` short. With 0, two servers could share the disk.
  await cluster.deletePod(node, seconds(30), '?gracePeriodSeconds=1')
  await waitUntilNodeServes(cluster, node, { withinMs: seconds(60), everyMs: 100 })
}

/**
 * Deletes Vault and all other added objects, and starts and uncordons the worker hosts.
 * @param empty the objects before the installation
 * @throws {Error} if the original state cannot be restored
 */
export async function emptyKubernetes(cluster: KubernetesStack, empty: Inventory): Promise<void> {
  const { kubernetes } = cluster
  const repairs = kubernetes.workers.map(async (name) => {
    await kubernetes.host(name).start()
    await kubernetes.call('PATCH', `/api/v1/nodes/${name}`, { spec: { unschedulable: null } })
  })
  await Promise.all(repairs)
  const findDamage = async () => {
    const changed = diffInventories(empty, await takeInventory(kubernetes))
    // A changed Node object is not damage: its taints disappear soon after its host starts.
    const damaged = changed.find((path) => empty.has(path) && !path.startsWith('/api/v1/nodes/'))
    if (damaged !== undefined || changed.length === 0) return damaged
    const added = changed.filter((path) => !empty.has(path))
    await deleteAll(kubernetes, added)
    throw new NotYet(`${changed.join(', ')} differ`)
  }
  const wait = { withinMs: seconds(20), everyMs: 300 }
  const damaged = await until('Kubernetes is empty', findDamage, wait)
  if (damaged !== undefined) throw new Error(`${damaged} was changed`)
  await Promise.all(kubernetes.workers.map((name) => killContainers(kubernetes.host(name))))
  await kubernetes.control.script('rm -rf /shared/disks/* && truncate -s 0 /run/log/mounts.jsonl')
  await forgetHistory(cluster)
  if (!(await areHostsClean(kubernetes)))
    throw new Error('a fault has left network rules on a host')
}

const isNamespace = (path: string): boolean => /^\/api\/v1\/namespaces\/[^/]+$/.test(path)

/**
 * Deletes objects without waiting for finalizers or grace periods. A namespace that is terminating
 * accepts no new objects. It is removed in a later call, when it is empty.
 */
async function deleteAll(kubernetes: Kubernetes, paths: readonly string[]): Promise<void> {
  const [namespaces, others] = [paths.filter(isNamespace), paths.filter((p) => !isNamespace(p))]
  for (const path of namespaces) {
    const { metadata } = (await kubernetes.call<{ metadata: object }>('DELETE', path)) ?? {}
    if (others.length > 0 || metadata === undefined) continue
    await kubernetes.call('DELETE', `${path}/events`)
    // Finalize the namespace now. Its controller would wait 5 s.
    await kubernetes.call('PUT', `${path}/finalize`, { metadata, spec: { finalizers: [] } })
  }
  const deletions = others.map(async (path) => {
    await kubernetes.call('DELETE', `${path}?gracePeriodSeconds=0&propagationPolicy=Background`)
    await kubernetes.call('PATCH', path, { metadata: { finalizers: null } })
  })
  await Promise.all(deletions)
}

/** Kills all containers at once, so that no terminating server can contact the new cluster. */
async function killContainers(worker: Container): Promise<void> {
  const tasks = '/run/containerd/io.containerd.runtime.v2.task/k8s.io'
  await worker.script(`kill -KILL $(awk 1 ${tasks}/*/init.pid /dev/null) || true`)
}

/** Removes the containers of the run, except for the hosts of Kubernetes. */
export async function removeContainers(
  { docker, data, kubernetes }: KubernetesStack,
  isKept: (name: string) => boolean = () => false,
): Promise<void> {
  const filters = JSON.stringify({ label: [`${RUN}=${data.run}`] })
  const all = await docker.listContainers({ all: true, filters })
  const hosts: readonly string[] = ['control', ...kubernetes.workers]
  const removals = all.map(async ({ Names: [path = ''] }) => {
    const name = path.replace(`/drill-${data.run}-`, '')
    if (!hosts.includes(name) && !isKept(name)) await new Container(docker, path.slice(1)).remove()
  })
  await Promise.all(removals)
}

/** Prints the rules that drop, redirect or delay packets on a host or its pods, except kube-proxy's. */
const FIND_RULES = `list='iptables-save; tc qdisc'
  { sh -c "$list"; for net in /run/netns/*; do nsenter --net=$net sh -c "$list"; done; } 2> /dev/null |
  grep -E ' -j (DROP|REJECT|REDIRECT)|^qdisc (netem|tbf)' | grep -v '^-A KUBE-' || true`

async function areHostsClean(kubernetes: Kubernetes): Promise<boolean> {
  const hosts = ['control', ...kubernetes.workers].map(kubernetes.host)
  const rules = await Promise.all(hosts.map((host) => host.script(FIND_RULES)))
  return rules.join('') === ''
}

/**
 * Deletes events and logs, so that they reach neither the next record nor `findLeftovers`, and the
 * connections to deleted pods.
 */
async function forgetHistory({ kubernetes, getApiPath }: KubernetesStack): Promise<void> {
  const clearPodLogs =
    'find /var/log/pods -type f -exec truncate -cs 0 {} + ; rm -rf /var/log/kept/*'
  await Promise.all([
    kubernetes.call('DELETE', getApiPath('events')),
    forgetDeletedPods(kubernetes),
    kubernetes.control.script('truncate -s 0 /run/log/service.log /run/log/exec.log'),
    ...kubernetes.workers.map((name) => kubernetes.host(name).script(`${clearPodLogs} || true`)),
  ])
}

/**
 * Deletes the control host's conntrack entries that lead to deleted pods. The entry of a connection
 * that hung outlives the client's socket by minutes. A client of the next scenario that gets the same
 * source port would be sent to the deleted pod. The other entries stay, because they may be in use.
 */
async function forgetDeletedPods(kubernetes: Kubernetes): Promise<void> {
  const entries = await kubernetes.control.script('conntrack --dump --proto tcp --dst-nat')
  // control.sh sets the subnet of the pods.
  const addresses = new Set(entries.match(/(?<= src=)10\.88\.\d+\.\d+/g))
  for (const { status } of await kubernetes.list<PodObject>('/api/v1/pods')) {
    addresses.delete(status.podIP ?? '')
  }
  for (const address of addresses) {
    // conntrack fails if the entries have expired meanwhile.
    await kubernetes.control.script(`conntrack --delete --reply-src ${address} || true`)
  }
}
