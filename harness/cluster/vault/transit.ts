import { Secret } from '../../lib/secret.ts'
import { type VaultApi, VaultError } from './api.ts'

/** The names in a sandbox's transit seal. They must match the site settings in runbook/settings.sh. */
export const TRANSIT = {
  mount: 'transit',
  /** The name of the key, and of the policy and the token role that go with it. */
  key: 'vault-seal',
  /** The path of the unsealing server's CA certificate, on the nodes and the operator's host. */
  caFile: '/etc/vault.d/transit-ca.pem',
} as const

/** How a node reaches the unsealing server. Without `token`, it reads `VAULT_TOKEN`. */
export type TransitSeal = { readonly address: string; readonly token?: Secret | undefined }

/** Returns the settings of the stanza `seal "transit"`. */
export const buildTransitSettings = ({ address, token }: TransitSeal): Record<string, string> => ({
  address,
  ...(token && { token: token.reveal() }),
  mount_path: TRANSIT.mount,
  key_name: TRANSIT.key,
  tls_ca_cert: TRANSIT.caFile,
})

const ENCRYPT = `${TRANSIT.mount}/encrypt/${TRANSIT.key}`
export const DECRYPT = `${TRANSIT.mount}/decrypt/${TRANSIT.key}`
const ISSUE = `auth/token/create/${TRANSIT.key}`

/**
 * Creates the seal key on a new unsealing server. Returns the nodes' periodic `token`, and an
 * `issuerToken` that can only create more such tokens.
 */
export async function prepareTransit(root: VaultApi, signal: AbortSignal | undefined) {
  const post = <T>(path: string, body: object) =>
    root.call<T>('POST', path, { body, signal, withinMs: 30_000 })
  const allow = (name: string, paths: readonly string[]) => {
    const rules = paths.map((path) => `path "${path}" { capabilities = ["update"] }\n`)
    return post(`sys/policies/acl/${name}`, { policy: rules.join('') })
  }
  const createToken = async (path: string, body: object) =>
    new Secret((await post<{ auth: { client_token: string } }>(path, body)).auth.client_token)

  await post(`sys/mounts/${TRANSIT.mount}`, { type: 'transit' })
  await post(`${TRANSIT.mount}/keys/${TRANSIT.key}`, {})
  await allow(TRANSIT.key, [ENCRYPT, DECRYPT, 'auth/token/renew-self'])
  await allow('issuer', [ISSUE])
  await post(`auth/token/roles/${TRANSIT.key}`, {
    allowed_policies: [TRANSIT.key],
    token_no_default_policy: true,
    token_period: '24h',
    orphan: true,
  })
  return {
    token: await createToken(ISSUE, {}),
    issuerToken: await createToken('auth/token/create-orphan', { policies: ['issuer'] }),
  }
}

/**
 * Checks whether a token may encrypt and decrypt with the seal key.
 * @throws if the unsealing server is unreachable or sealed
 */
export async function isTokenAccepted(server: VaultApi, token: Secret): Promise<boolean> {
  const api = server.withToken(token)
  try {
    const { data } = await api.call<{ data: { ciphertext: string } }>('POST', ENCRYPT, {
      body: { plaintext: btoa('test') },
    })
    await api.call('POST', DECRYPT, { body: { ciphertext: data.ciphertext } })
    return true
  } catch (error) {
    if (error instanceof VaultError && error.status === 403) return false
    throw error
  }
}
