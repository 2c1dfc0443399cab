import type { Installation } from './installation.ts'

/** `…/NAMESPACE_POD_UID/CONTAINER/0.log:TIME stderr F TEXT` */
const LINE = /^\S+?_([^_/]+)_([^_/]+)\/\S+:(\S+) stderr F (.*)$/gm

/**
 * What the servers of deleted pods have logged, by node. A restore inside a pod is known only from
 * there. worker.sh keeps the files; a host that is off has none. Audit logs on stdout are left out.
 */
export async function logsOfDeletedPods(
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
  const logOf = (node: string) =>
    lines.flatMap((line) => (line.node === node ? `${line.text}\n` : [])).join('')
  return new Map(nodes.map((node) => [node, logOf(node)]))
}
