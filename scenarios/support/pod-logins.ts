import { type Drill, Secret } from 'vault-drill'

const NAMESPACE = 'drill-app'
const SECRET = 'secret/data/drill/app'
const POLICIES = ['drill-clients']

/** Three common set-ups of Kubernetes auth. `name` is both the role and the ServiceAccount. */
const WAYS = [
  { name: 'local', mount: 'kubernetes', has: 'only the host', policies: POLICIES },
  { name: 'pinned', mount: 'pinned', has: 'a reviewer JWT and a CA', policies: POLICIES },
  { name: 'entity', mount: 'kubernetes', has: 'the policy on the entity', policies: [] },
] as const
type Way = (typeof WAYS)[number]

/** Creates the ServiceAccounts of the applications, as their deployment would. */
export async function deployApplications({ cluster }: Drill): Promise<void> {
  const { createAccount } = cluster.need('workloads')
  for (const { name } of WAYS) await createAccount({ namespace: NAMESPACE, name })
}

/** Configures the three set-ups in Vault. */
export async function setUpLogins(drill: Drill): Promise<void> {
  const root = drill.cluster.vault('balancer')
  const post = (path: string, body: object) => root.call('POST', path, { body })
  await deployApplications(drill)
  await post(SECRET, { data: { password: 'drill' } })
  const { token, ca } = await drill.cluster.need('workloads').reviewer()
  await root.call('DELETE', 'sys/auth/pinned') // an earlier scenario may have left it
  await post('sys/auth/pinned', { type: 'kubernetes' })
  await post('auth/pinned/config', {
    kubernetes_host: 'https://kubernetes.default.svc',
    kubernetes_ca_cert: ca,
    token_reviewer_jwt: token.reveal(),
  })
  for (const way of WAYS) {
    await post(`auth/${way.mount}/role/${way.name}`, {
      bound_service_account_names: way.name,
      bound_service_account_namespaces: NAMESPACE,
      token_policies: way.policies,
    })
    if (way.policies.length > 0) continue
    const { entity } = await logIn(drill, way)
    await post(`identity/entity/id/${entity}`, { policies: POLICIES })
  }
}

/**
 * Logs in with the token of each ServiceAccount, as a pod does, and reads a secret.
 * @returns a sentence for each set-up that fails, with its mount
 */
export async function findBrokenLogins(drill: Drill): Promise<readonly string[]> {
  const broken: string[] = []
  for (const way of WAYS) {
    let request = 'login'
    try {
      const { token } = await logIn(drill, way)
      request = 'read'
      await drill.cluster.vault('balancer').withToken(token).call('GET', SECRET)
    } catch (error) {
      if (!(error instanceof Error && 'status' in error)) throw error
      broken.push(`auth/${way.mount}/ with ${way.has}: the ${request} gets ${error.status}`)
    }
  }
  return broken
}

async function logIn({ cluster }: Drill, { name, mount }: Way) {
  type Login = { readonly auth: { readonly client_token: string; readonly entity_id: string } }
  const jwt = await cluster.need('workloads').getToken({ namespace: NAMESPACE, name })
  const anonymous = cluster.vault('balancer').withToken(undefined)
  const body = { role: name, jwt: jwt.reveal() }
  const { auth } = await anonymous.call<Login>('POST', `auth/${mount}/login`, { body })
  const token = new Secret(auth.client_token)
  cluster.secrets.push(token)
  return { token, entity: auth.entity_id }
}
