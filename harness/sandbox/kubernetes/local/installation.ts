import type Dockerode from 'dockerode'
import type { Image, ImageRef } from '../../images/images.ts'
import type { KubernetesCluster, KubernetesClusterData } from '../kubernetes-cluster.ts'
import type { Addresses, Kubernetes } from './kubernetes.ts'

export type LocalClusterData = KubernetesClusterData & {
  readonly images: Readonly<Record<'server', Image>> &
    Readonly<Record<'toolbox' | 'operator', ImageRef>> & {
      /** The images of all server releases that the run uses. */
      readonly servers?: readonly Image[] | undefined
    }
  readonly network: string
  readonly addresses: Addresses
  /** The URL of the clients' Service, for containers. */
  readonly address: string
}

/** The view of `LocalCluster` that its helper modules use, which avoids an import cycle. */
export type Installation = KubernetesCluster & {
  readonly data: LocalClusterData
  readonly kubernetes: Kubernetes
  readonly docker: Dockerode
}
