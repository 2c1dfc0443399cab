import { hash } from 'node:crypto'
import type { KubernetesApi } from '../api.ts'

/** All objects of a Kubernetes cluster: API path → digest of the desired state. */
export type Inventory = ReadonlyMap<string, string>

type Item = {
  readonly metadata: {
    readonly name: string
    readonly namespace?: string
    readonly labels?: unknown
    readonly deletionTimestamp?: string
  }
  readonly aggregationRule?: unknown
}

/** Objects to ignore, because Kubernetes creates them late and updates them by itself. */
const SELF_MANAGED =
  /\/namespaces\/kube-[^/]+\/(leases|configmaps|serviceaccounts)\/|\/csinodes\/|\/default\/configmaps\/kube-root-ca\.crt$/

/** Lists all deletable objects except events, in about 60 API calls. */
export async function takeInventory(api: KubernetesApi): Promise<Inventory> {
  const lists = (await findKinds(api)).map(async ({ root, name }) =>
    (await api.list<Item>(`${root}/${name}`)).map((item) => {
      const { namespace, name: own } = item.metadata
      const path = `${root}${namespace ? `/namespaces/${namespace}` : ''}/${name}/${own}`
      return [path, hashDesiredState(item)] as const
    }),
  )
  return new Map((await Promise.all(lists)).flat().filter(([path]) => !SELF_MANAGED.test(path)))
}

/** Returns the paths of all objects that were added, changed or removed. */
export const diffInventories = (before: Inventory, now: Inventory): readonly string[] =>
  [...new Set([...before.keys(), ...now.keys()])].filter(
    (path) => before.get(path) !== now.get(path),
  )

async function findKinds(api: KubernetesApi) {
  type Groups = { readonly groups: readonly { preferredVersion: { groupVersion: string } }[] }
  type Resources = { readonly resources: readonly { name: string; verbs: readonly string[] }[] }
  const { groups = [] } = (await api.get<Groups>('/apis')) ?? {}
  const roots = ['/api/v1', ...groups.map((each) => `/apis/${each.preferredVersion.groupVersion}`)]
  const kinds = roots.map(async (root) => {
    const { resources = [] } = (await api.get<Resources>(root)) ?? {}
    return resources
      .filter(({ verbs }) => verbs.includes('list') && verbs.includes('delete'))
      .filter(({ name }) => name !== 'events')
      .map(({ name }) => ({ root, name }))
  })
  return (await Promise.all(kinds)).flat()
}

function hashDesiredState({ metadata: { labels, deletionTimestamp }, ...item }: Item): string {
  // For an aggregated ClusterRole, hash only its selector: a controller rewrites its rules.
  const wanted = item.aggregationRule ?? { ...item, status: undefined }
  return hash('sha256', JSON.stringify([labels, deletionTimestamp, wanted]))
}
