import type { Installation } from './installation.ts'

/** Matches grep's output: `…/NAMESPACE_POD_UID/CONTAINER/0.log:TIME stderr F TEXT`. */
const LINE = /^\S+?_([^_/]+)_([^_/]+)\/\S+:(\S+) stderr F (.*)$/gm

/**
 * Reads the server logs that worker.sh has kept of deleted pods, by node. They are the only
 * evidence of a restore inside such a pod. Skips hosts that are off, and audit logs on stdout.
 */
export async function readDeletedPodLogs(
  cluster: Installation,
): Promise<ReadonlyMap<string, string>> {
  const { kubernetes, namespace, nodes } = cluster
  const grep = `grep -sH ' stderr F ' /var/log/kept/${namespace}_*/*/*.log || true`
  const [pods, texts] = await Promise.all([
    Promise.all(nodes.map((node) => cluster.pod(node).catch(() => undefined))),
    Promise.all(
      kubernetes.workers.map((name) =>
        kubernetes
          .host(name)
          .script(grep)
          .catch(() => ''),
      ),
    ),
  ])
  const lines = [...texts.join('\n').matchAll(LINE)]
    .map(([, node, uid, time = '', text]) => ({ node, uid, at: Date.parse(time), text }))
    .filter(({ uid }) => !pods.some((pod) => pod?.metadata.uid === uid))
    .sort((a, b) => a.at - b.at)
  const joinLog = (node: string) =>
    lines.flatMap((line) => (line.node === node ? `${line.text}\n` : [])).join('')
  return new Map(nodes.map((node) => [node, joinLog(node)]))
}
