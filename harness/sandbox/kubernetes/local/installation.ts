import type Dockerode from 'dockerode'
import type { Image, ImageRef } from '../../images/images.ts'
import type { KubernetesCluster, KubernetesClusterData } from '../kubernetes-cluster.ts'
import type { Addresses, Kubernetes } from './kubernetes.ts'

export type LocalClusterData = KubernetesClusterData & {
  readonly images: Readonly<Record<'server', Image>> &
    Readonly<Record<'toolbox' | 'operator', ImageRef>> & {
      /** All releases of the run. */
      readonly servers?: readonly Image[] | undefined
    }
  readonly network: string
  readonly addresses: Addresses
  /** The URL of the clients' Service, for containers. */
  readonly address: string
}

/** What the parts of `LocalCluster` know of it: Vault, and the Kubernetes with its machines. */
export type Installation = KubernetesCluster & {
  readonly data: LocalClusterData
  readonly kubernetes: Kubernetes
  readonly docker: Dockerode
}
