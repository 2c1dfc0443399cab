import type { ClusterWith } from '../../cluster/cluster.ts'
import { minutes } from '../../lib/time.ts'
import { NotYet } from '../../lib/until.ts'
import { aim, type Fault, type FaultKind, type Probe } from './fault.ts'
import { checkUnreachable } from './processes.ts'

/** Faults that destroy both the installation and its data, and need a restore. KMS and S3 survive. */

const NAMESPACE_LOST: FaultKind<'namespace'> = {
  needs: ['namespace'],
  name: 'namespace-lost',
  description: "deletes Vault's namespace, with its pods, volumes, Services and jobs",
  selectors: ['all'],
  isRepairable: true,
  inject: ({ can }) => can.namespace.delete(),
  witness: (cluster) => [probeNamespaceGone(cluster)],
}

const KUBERNETES_LOST: FaultKind<'namespace' | 'rebuild'> = {
  needs: ['namespace', 'rebuild'],
  name: 'kubernetes-lost',
  description:
    'replaces Kubernetes with an empty one that has a new CA, new keys and new UIDs; the operator gets its kubeconfig',
  selectors: ['all'],
  isRepairable: true,
  prepare: async ({ can }) => ({ id: await can.rebuild.id() }),
  inject: ({ can }) => can.rebuild.replace(),
  seenWithinMs: () => minutes(1),
  witness: (cluster, { found }) => [
    async () => {
      if ((await cluster.can.rebuild.id()) === found.id)
        throw new NotYet('Kubernetes has not been replaced')
      return `Kubernetes has another UID; ${await probeNamespaceGone(cluster)()}`
    },
  ],
}

const probeNamespaceGone =
  (cluster: ClusterWith<'namespace'>): Probe =>
  async () => {
    const [left] = await cluster.can.namespace.findRemains()
    if (left !== undefined) throw new NotYet(`${left} exists`)
    await Promise.all(cluster.nodes.map((node) => checkUnreachable(cluster, node)))
    return 'the namespace and its volumes are gone, and all nodes are unreachable'
  }

export const DISASTER_FAULTS = [NAMESPACE_LOST, KUBERNETES_LOST]

/**
 * Deletes Vault's namespace, with all volumes.
 * @example fault: namespaceLost()
 */
export const namespaceLost = (): Fault => aim(NAMESPACE_LOST)

/**
 * Replaces Kubernetes with an empty one that has a new CA, new keys and new UIDs. KMS and S3 stay.
 * @example fault: kubernetesLost()
 */
export const kubernetesLost = (): Fault => aim(KUBERNETES_LOST)
