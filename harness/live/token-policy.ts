import type { VaultApi } from '../cluster/vault/api.ts'
import type { KvPath } from './watch/preflight.ts'

type Rule = readonly [path: string, capabilities: readonly string[]]

/** The capabilities of a token, by API path. */
type Granted = Readonly<Record<string, readonly string[]>>

/** Asks the server for the capabilities of the token. @throws as {@link checkRights} does */
export async function verifyRights(api: VaultApi, folder: KvPath, consent: KvPath): Promise<void> {
  const { needed, ofConsent } = listRules(folder, consent)
  const body = { paths: [...needed.map(([path]) => path), ...ofConsent] }
  const { data } = await api.call<{ data: Granted }>('POST', 'sys/capabilities-self', { body })
  checkRights(data, folder, consent)
}

function listRules(folder: KvPath, consent: KvPath) {
  const at = ({ mount, path }: KvPath, kind: string) => `${mount}${kind}/${path}`
  const needed: readonly Rule[] = [
    [`${at(folder, 'data')}/*`, ['create', 'read', 'update', 'delete']],
    [`${at(folder, 'metadata')}/*`, ['list', 'delete']],
    [at(consent, 'data'), ['read']],
    ['sys/storage/raft/configuration', ['read']],
    ['sys/storage/raft/autopilot/state', ['read']],
  ]
  const ofConsent = ['data', 'metadata', 'undelete'].map((kind) => at(consent, kind))
  return { needed, ofConsent }
}

/**
 * Checks that a token can do what a drill needs, and cannot change the consent.
 * @throws an error that shows the required policy
 */
export function checkRights(granted: Granted, folder: KvPath, consent: KvPath): void {
  const { needed, ofConsent } = listRules(folder, consent)
  const has = (path: string, capability: string) => granted[path]?.includes(capability) === true
  const policy = needed.map(([path, capabilities]) => {
    return `\n  path "${path}" { capabilities = ${JSON.stringify(capabilities).replaceAll(',', ', ')} }`
  })
  const hint = `Use a token with the default policy and only this further policy:${policy.join('')}`
  const writes = ['root', 'create', 'update', 'patch', 'delete']
  if (ofConsent.some((path) => writes.some((capability) => has(path, capability)))) {
    throw new Error(`the token can write the consent, so the consent would prove nothing. ${hint}`)
  }
  const [lacking] = needed.filter(([path, all]) => !all.every((each) => has(path, each)))
  if (lacking !== undefined) throw new Error(`the token lacks rights on ${lacking[0]}. ${hint}`)
}
