/** The `namespace` and `workloads` capabilities, which need only the API server. */

import type { Capabilities } from '../../../cluster/cluster.ts'
import { quoteLastLines } from '../../../lib/quote-lines.ts'
import { Secret } from '../../../lib/secret.ts'
import { minutes } from '../../../lib/time.ts'
import { NotYet, until } from '../../../lib/until.ts'
import { readFailedJobs } from './pods.ts'
import type { KubernetesStack } from './stack.ts'

type NamespacedName = { readonly namespace: string; readonly name: string }
type Named = { readonly metadata: { readonly name: string; readonly uid: string } }

export function buildNamespaceCapability(cluster: KubernetesStack): Capabilities['namespace'] {
  const { kubernetes, namespace } = cluster
  const path = `/api/v1/namespaces/${namespace}`
  const findRemains = async () => {
    type Volume = Named & { readonly spec: { readonly claimRef?: { readonly namespace: string } } }
    const volumes = (await kubernetes.list<Volume>('/api/v1/persistentvolumes'))
      .filter(({ spec }) => spec.claimRef?.namespace === namespace)
      .map(({ metadata }) => `the volume ${metadata.name}`)
    return (await kubernetes.get(path)) ? [`the namespace ${namespace}`, ...volumes] : volumes
  }
  const isGone = async () => {
    const [left] = await findRemains()
    if (left !== undefined) throw new NotYet(`${left} exists`)
  }
  return {
    findRemains,
    async delete() {
      await kubernetes.call('DELETE', path)
      await until('the namespace is deleted', isGone, { withinMs: minutes(3), everyMs: 250 })
    },
  }
}

/** The collection of each kind, and the compared fields of its `spec`. */
const COMPARED = {
  cronjob: ['/apis/batch/v1/cronjobs', 'suspend', 'schedule'],
  deployment: ['/apis/apps/v1/deployments', 'replicas', 'paused'],
  statefulset: ['/apis/apps/v1/statefulsets', 'replicas', 'updateStrategy'],
  service: ['/api/v1/services', 'selector', 'type'],
  poddisruptionbudget: ['/apis/policy/v1/poddisruptionbudgets', 'minAvailable', 'maxUnavailable'],
  networkpolicy: ['/apis/networking.k8s.io/v1/networkpolicies', 'podSelector', 'ingress', 'egress'],
} as const

async function readObjects({ kubernetes }: KubernetesStack) {
  type Listed = { readonly metadata: NamespacedName; readonly spec: Record<string, unknown> }
  const all = Object.entries(COMPARED).map(async ([kind, [collection, ...fields]]) =>
    (await kubernetes.list<Listed>(collection))
      .filter(({ metadata }) => metadata.namespace !== 'kube-system')
      .map(({ metadata: { namespace, name }, spec }) => {
        const settings = fields.map((field) => [field, JSON.stringify(spec[field])])
        return [`${kind}/${namespace}/${name}`, Object.fromEntries(settings)] as const
      }),
  )
  return Object.fromEntries((await Promise.all(all)).flat())
}

export const buildWorkloadsCapability = (cluster: KubernetesStack): Capabilities['workloads'] => ({
  namespace: cluster.namespace,
  async cronJobs() {
    type CronJob = {
      readonly metadata: NamespacedName
      readonly spec: { readonly schedule: string }
    }
    const all = await cluster.kubernetes.list<CronJob>('/apis/batch/v1/cronjobs')
    return all.map(({ metadata: { namespace, name }, spec: { schedule } }) => {
      return { namespace, name, schedule }
    })
  },
  readObjects: () => readObjects(cluster),
  runCronJob: (job, signal) => runCronJob(cluster, job, signal),
  async setZoneFile(content) {
    // Pods see this folder as /usr/share/zoneinfo. `date -u` looks for the zone UTC0.
    const paths = ['UTC', 'UTC0'].map((zone) => `/shared/zoneinfo/${zone}`)
    const { control } = cluster.kubernetes
    if (content) await control.put(paths.map((path) => ({ path, content })))
    else await control.script(`rm -f ${paths.join(' ')}`)
  },
  async createAccount({ namespace, name }) {
    const create = async (collection: string, name: string) => {
      if (await cluster.kubernetes.get(`${collection}/${name}`)) return
      await cluster.kubernetes.call('POST', collection, { metadata: { name } })
    }
    await create('/api/v1/namespaces', namespace)
    await create(`/api/v1/namespaces/${namespace}/serviceaccounts`, name)
  },
  findAccountUid: async (account) =>
    (await cluster.kubernetes.get<Named>(getAccountPath(account)))?.metadata.uid,
  getToken: (account) => issueToken(cluster, account),
  async reviewer() {
    type Roots = { readonly data: { readonly 'ca.crt': string } }
    const pod = await cluster.pod(cluster.nodes[0] ?? '')
    const roots = await cluster.get<Roots>('configmaps/kube-root-ca.crt')
    const account = { namespace: cluster.namespace, name: pod?.spec.serviceAccountName ?? '' }
    return { token: await issueToken(cluster, account), ca: roots?.data['ca.crt'] ?? '' }
  },
})

const getAccountPath = ({ namespace, name }: NamespacedName): string =>
  `/api/v1/namespaces/${namespace}/serviceaccounts/${name}`

const batchPath = (namespace: string, path: string): string =>
  `/apis/batch/v1/namespaces/${namespace}/${path}`

async function issueToken(cluster: KubernetesStack, account: NamespacedName): Promise<Secret> {
  type Issued = { readonly status: { readonly token: string } }
  const body = { spec: { expirationSeconds: 86_400 } }
  const path = `${getAccountPath(account)}/token`
  const issued = await cluster.kubernetes.call<Issued>('POST', path, body)
  if (!issued) throw new Error(`there is no ServiceAccount ${account.namespace}/${account.name}`)
  const token = new Secret(issued.status.token)
  cluster.secrets.push(token)
  return token
}

async function runCronJob(
  cluster: KubernetesStack,
  { namespace, name }: NamespacedName,
  signal: AbortSignal,
) {
  type CronJob = {
    readonly spec: { readonly suspend?: boolean; readonly jobTemplate: { readonly spec: object } }
  }
  type Condition = { readonly type: string; readonly status: string; readonly message?: string }
  type Job = Named & { readonly status: { readonly conditions?: readonly Condition[] } }
  const { kubernetes } = cluster
  const cronJob = await kubernetes.get<CronJob>(batchPath(namespace, `cronjobs/${name}`))
  if (cronJob === undefined) throw new Error(`there is no CronJob ${name}`)
  if (cronJob.spec.suspend) throw new Error(`the CronJob ${name} is suspended`)
  const begunMs = cluster.now()
  const body = { metadata: { generateName: `${name}-` }, spec: cronJob.spec.jobTemplate.spec }
  const job = (await kubernetes.call<Job>('POST', batchPath(namespace, 'jobs'), body))?.metadata
    .name
  const findEnd = async () => {
    const now = await kubernetes.get<Job>(batchPath(namespace, `jobs/${job}`))
    const end = now?.status.conditions?.find(
      ({ type, status }) => status === 'True' && ['Complete', 'Failed'].includes(type),
    )
    if (end === undefined) throw new NotYet(`the Job ${job} has not ended`)
    return end
  }
  const wait = { withinMs: minutes(2), everyMs: 250, signal }
  const { type, message } = await until(`the CronJob ${name} has run`, findEnd, wait).catch(
    async (error) => {
      // Kubernetes repeats a failing container for longer than this wait.
      if (signal.aborted || (await readFailedJobs(cluster, begunMs, job)) === '') throw error
      return { type: 'Failed', message: undefined }
    },
  )
  if (type !== 'Failed') return
  const log = quoteLastLines(await readFailedJobs(cluster, begunMs, job))
  throw new Error(`the CronJob ${name} failed: ${log ?? message}`)
}
