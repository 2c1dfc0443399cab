import type { Controls } from '../../../cluster/controls.ts'
import { shellQuote } from '../../../lib/quoted.ts'
import { findLastingProblem, NotYet } from '../../../lib/until.ts'
import type { Container } from '../../engine/containers.ts'
import type { KubernetesStack } from './stack.ts'

/** Signals are sent from the worker host. They bypass Kubernetes, which sees an ordinary crash. */

/** The container of a server, and the worker host that runs it. */
type ContainerdTask = { readonly id: string; readonly worker: Container }

const GRACE_MS = 10_000

export const buildProcess = (cluster: KubernetesStack): Controls['process'] => ({
  async find(node) {
    const task = await findTask(cluster, node)
    const state = task && (await readProcessState(task))
    return task && state ? { id: task.id, isFrozen: state === 'T' } : undefined
  },
  crash: (node) => signalServer(cluster, node, 'SIGKILL'),
  async stop(node) {
    const task = await findTask(cluster, node)
    if (task === undefined) return
    await send(task, 'SIGTERM')
    const hasExited = async () => {
      if (await readProcessState(task)) throw new NotYet('the server is running')
    }
    const problem = await findLastingProblem(hasExited, { withinMs: GRACE_MS, everyMs: 250 })
    if (problem !== undefined) await send(task, 'SIGKILL')
  },
  // Use SIGSTOP, not the cgroup freezer. In a frozen cgroup, exec probes cannot start, and the
  // kubelet does not count that as a failed probe.
  freeze: (node) => signalServer(cluster, node, 'SIGSTOP'),
  thaw: (node) => signalServer(cluster, node, 'SIGCONT'),
})

/** Builds `cluster.machine`. The StatefulSet recreates the host (pod) and the disk (PVC). */
export function buildMachine(cluster: KubernetesStack): Controls['machine'] {
  type Claim = { readonly metadata: { readonly uid: string } }
  const getClaimPath = (node: string) => `persistentvolumeclaims/data-${node}`
  const destroy = async (node: string) => {
    const task = await findTask(cluster, node)
    await cluster.forceDelete(getClaimPath(node))
    await cluster.forceDelete(`pods/${node}`)
    // The kubelet would stop the server gracefully, so kill it. The pod must be deleted first, or
    // the kubelet could restart the server.
    if (task !== undefined) await send(task, 'SIGKILL')
  }
  return {
    exists: async (node) => (await cluster.pod(node))?.spec.nodeName !== undefined,
    findDiskId: async (node) => (await cluster.get<Claim>(getClaimPath(node)))?.metadata.uid,
    destroy,
    provide: destroy,
  }
}

/** Sends a signal such as `SIGHUP` to the server of a node, if it runs. */
export async function signalServer(cluster: KubernetesStack, node: string, signal: string) {
  const task = await findTask(cluster, node)
  if (task !== undefined) await send(task, signal)
}

/** Sends SIGHUP to the server alone. It would end a shell or a probe in the same container. */
export async function reloadServer(cluster: KubernetesStack, node: string): Promise<void> {
  const task = await findTask(cluster, node)
  await task?.worker.script(
    `for pid in $(ctr -n k8s.io task ps ${task.id} | awk 'NR > 1 { print $1 }'); do
       if ps -o args= -p $pid | grep -qE '^[^ ]*(vault|bao) server'; then kill -HUP $pid; fi
     done`,
  )
}

/** Searches the log of a pod on its host, because a load test adds a large audit log to it. */
export async function searchLog(
  cluster: KubernetesStack,
  node: string,
  pattern: string,
): Promise<string> {
  const task = await findTask(cluster, node)
  const files = `/var/log/pods/${cluster.namespace}_${node}_*/*/*.log`
  // Each line begins with a time, a stream and a tag.
  const script = `{ grep -shE ${shellQuote(pattern)} ${files} || true; } | sort | cut -d ' ' -f 4-`
  return (await task?.worker.script(script)) ?? ''
}

/** Finds the latest container of a node's server, which may have exited. */
async function findTask(
  cluster: KubernetesStack,
  node: string,
): Promise<ContainerdTask | undefined> {
  const pod = await cluster.pod(node)
  const id = pod?.status.containerStatuses?.[0]?.containerID?.replace('containerd://', '')
  if (id === undefined || pod?.spec.nodeName === undefined) return undefined
  const worker = cluster.kubernetes.host(pod.spec.nodeName)
  return (await worker.state())?.running ? { id, worker } : undefined
}

/** Builds a shell expression that gives the PID of a container's init process on its worker host. */
export const buildPidExpression = (id: string): string =>
  `$(cat /run/containerd/io.containerd.runtime.v2.task/k8s.io/${id}/init.pid)`

/** Returns the process state from `ps`, such as `T` for stopped, or `undefined` after an exit. */
async function readProcessState({ id, worker }: ContainerdTask): Promise<string | undefined> {
  const state = await worker.script(
    `{ ps -o state= -p "${buildPidExpression(id)}"; } 2> /dev/null || true`,
  )
  return ['', 'Z'].includes(state.trim()) ? undefined : state.trim()
}

/** Signals all processes of the container, because PID 1 is a shell. */
async function send(task: ContainerdTask, signal: string): Promise<void> {
  try {
    await task.worker.script(`ctr -n k8s.io task kill --all --signal ${signal} ${task.id}`)
  } catch (error) {
    if (await readProcessState(task)) throw error
  }
}
