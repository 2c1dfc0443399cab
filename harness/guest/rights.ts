import type { VaultApi } from '../vault/api.ts'
import type { KvPath } from '../watch/preflight.ts'

type Rule = readonly [path: string, capabilities: readonly string[]]

/**
 * Checks that the token can do what a drill needs, and cannot change the consent. It writes nothing.
 * @throws with the policy that it needs
 */
export async function checkRights(api: VaultApi, folder: KvPath, consent: KvPath): Promise<void> {
  const at = ({ mount, path }: KvPath, kind: string) => `${mount}${kind}/${path}`
  const needed: readonly Rule[] = [
    [`${at(folder, 'data')}/*`, ['create', 'read', 'update', 'delete']],
    [`${at(folder, 'metadata')}/*`, ['list', 'delete']],
    [at(consent, 'data'), ['read']],
    ['sys/storage/raft/configuration', ['read']],
    ['sys/storage/raft/autopilot/state', ['read']],
  ]
  const ofConsent = ['data', 'metadata', 'undelete'].map((kind) => at(consent, kind))
  const paths = [...needed.map(([path]) => path), ...ofConsent]
  type Capabilities = { readonly data: Readonly<Record<string, readonly string[]>> }
  const { data } = await api.call<Capabilities>('POST', 'sys/capabilities-self', {
    body: { paths },
  })
  const has = (path: string, capability: string) => data[path]?.includes(capability) === true
  const policy = needed.map(([path, capabilities]) => {
    return `\n  path "${path}" { capabilities = ${JSON.stringify(capabilities).replaceAll(',', ', ')} }`
  })
  const wayOut = `Use a token with the default policy and only this one:${policy.join('')}`
  const writes = ['root', 'create', 'update', 'patch', 'delete']
  if (ofConsent.some((path) => writes.some((capability) => has(path, capability)))) {
    throw new Error(`the token can write the consent, so that would prove nothing. ${wayOut}`)
  }
  const [lacking] = needed.filter(([path, all]) => !all.every((each) => has(path, each)))
  if (lacking !== undefined) throw new Error(`the token lacks rights on ${lacking[0]}. ${wayOut}`)
}
