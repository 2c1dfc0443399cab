import type { Authority } from '../../../lib/certificates.ts'
import type { Endpoint } from '../../../lib/http.ts'
import { NotYet, until } from '../../../lib/until.ts'
import { SandboxStack, type StackData } from '../../stack.ts'
import { listPodNames, nameRelease } from '../nodes.ts'
import type { PodObject } from '../others.ts'
import { type Addresses, Kubernetes } from './kubernetes.ts'

export type KubernetesClusterData = StackData & {
  readonly addresses: Addresses
  /** The CA of the servers' certificates. Unset if they have no TLS. */
  readonly authority?: Authority | undefined
  /** The CA of the site's S3 addresses, as PEM. Pods trust only this CA, as they trust a public one. */
  readonly s3Ca: string
  /** The URL of the clients' Service, for containers. */
  readonly address: string
  /** The endpoint of each node, and of the clients' Service as `balancer`. */
  readonly endpoints: Readonly<Record<string, Endpoint>>
}

/**
 * Vault in the disposable Kubernetes. A node is a pod of the StatefulSet, and clients use the
 * Service `vault-active`. Pods and namespace may be missing at any time.
 */
export abstract class KubernetesStack extends SandboxStack<KubernetesClusterData> {
  readonly kubernetes = new Kubernetes(this.docker, this.data.run, this.data.addresses)
  readonly nodes = listPodNames(this.product, this.data.options)
  readonly helm = nameRelease(this.product, this.data.options)
  readonly namespace = this.helm.namespace
  override readonly restartsServers = true

  /** Returns the API path of objects in Vault's namespace, such as `pods/vault-0`. */
  getApiPath = (path: string): string => `/api/v1/namespaces/${this.namespace}/${path}`

  /** Gets an object in Vault's namespace, such as `pods/vault-0`, if it exists. */
  get<T>(path: string): Promise<T | undefined> {
    return this.kubernetes.get<T>(this.getApiPath(path))
  }

  /** Deletes an object in Vault's namespace, without a grace period or waiting for finalizers. */
  async forceDelete(path: string): Promise<void> {
    await this.kubernetes.call('DELETE', this.getApiPath(`${path}?gracePeriodSeconds=0`))
  }

  /** Deletes a pod and waits until it is gone. The StatefulSet then creates a new one. */
  async deletePod(node: string, withinMs: number, query = ''): Promise<void> {
    this.touched.add(node)
    const old = await this.kubernetes.call<PodObject>(
      'DELETE',
      this.getApiPath(`pods/${node}${query}`),
    )
    if (old === undefined) return
    const isGone = async () => {
      const now = await this.pod(node)
      if (now?.metadata.uid === old.metadata.uid) throw new NotYet('the pod is terminating')
    }
    await until(`the pod ${node} is deleted`, isGone, { withinMs, everyMs: 100 })
  }

  locatePeer(node: string): string {
    return `${this.endpoint(node).ca ? 'https' : 'http'}://${node}.${this.helm.fullName}-internal:8200`
  }

  endpoint(name: string): Endpoint {
    const endpoint = this.data.endpoints[name]
    if (endpoint === undefined) throw new RangeError(`there is no "${name}" in this Kubernetes`)
    return endpoint
  }

  /** Gets a node's pod. The pod's status is stale while its host is off. */
  pod(node: string): Promise<PodObject | undefined> {
    return this.get(`pods/${node}`)
  }

  /** Returns the folder of a claim's volume, if it has one. The path is the same on all hosts. */
  async findClaimRoot(claim: string, namespace = this.namespace): Promise<string | undefined> {
    type Claim = { readonly spec: { readonly volumeName?: string } }
    type Volume = { readonly spec: { readonly hostPath?: { readonly path: string } } }
    const path = `/api/v1/namespaces/${namespace}/persistentvolumeclaims/${claim}`
    const name = (await this.kubernetes.get<Claim>(path))?.spec.volumeName
    if (name === undefined) return undefined
    const volume = await this.kubernetes.get<Volume>(`/api/v1/persistentvolumes/${name}`)
    return volume?.spec.hostPath?.path.replace('/tmp/hostpath_pv', '/shared/disks')
  }

  /** Returns the IP address of LocalStack. */
  findAwsIp = (): Promise<string> => this.container('aws').readIp(this.data.network)

  /** Returns the worker host of a node's pod. @throws if the pod is not scheduled */
  async findWorker(node: string): Promise<string> {
    const worker = (await this.pod(node))?.spec.nodeName
    if (worker === undefined) throw new Error(`${node} is not scheduled on a host`)
    return worker
  }
}
