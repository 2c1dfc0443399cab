import { X509Certificate } from 'node:crypto'
import { encodePath, ignoreStatus } from '../../cluster/vault/api.ts'
import { createSigningRequest } from '../../lib/certificates.ts'
import { ask, classifyError } from '../requests.ts'
import {
  EXTERNAL_KEY,
  failed,
  idle,
  type Place,
  refused,
  type Tried,
  type Use,
  unchecked,
  used,
} from './use.ts'

type Role = {
  readonly issuer_ref: string
  readonly key_type: string
  readonly allowed_domains?: readonly string[]
  readonly allow_subdomains?: boolean
  readonly allow_bare_domains?: boolean
  readonly require_cn?: boolean
  readonly not_after?: string
}

type Issuer = { readonly certificate: string; readonly key_id: string; readonly usage: string }

/** Issues a certificate for a name that the role allows. */
export const usePkiRole: Use = async (place, name) => {
  const role = await ask<Role>(place.api, `${place.url}roles/${name}`)
  // The server responds with 500 to a role whose issuer is retired, deleted or not yet signed.
  const id = await findIssuer(place, role.issuer_ref)
  if (id === undefined) return refused('its issuer does not exist')
  const { obstacle } = await inspectIssuer(place, id)
  if (obstacle?.outcome === 'idle') return refused(`its issuer cannot sign: ${obstacle.text}`)
  if (obstacle) return obstacle
  // The server refuses a TTL for such a role, and the real CA must sign nothing that lasts.
  if (role.not_after) return unchecked('its not_after allows no short-lived certificate')
  let refusal: Tried | undefined
  for (const common_name of listNames(role)) {
    // Vault generates no key for a role that accepts any type.
    const request =
      role.key_type === 'any'
        ? requestCertificate(place, `sign/${name}`, { common_name, csr: await provideRequest() })
        : requestCertificate(place, `issue/${name}`, { common_name })
    const tried = await request.catch(classifyError)
    if (isAboutName(tried, common_name)) continue
    if (tried.outcome !== 'refused') return tried
    refusal ??= tried
  }
  return refusal ?? idle('it allows none of the names that the test can derive')
}

/**
 * Whether an error cites the requested name, which does not depend on its wording. A role refuses a
 * name with 400. Vault responds with 500 if the name constraints of the CA exclude it.
 */
const isAboutName = ({ outcome, text }: Tried, name: string): boolean =>
  name !== '' &&
  (outcome === 'refused' ? text.includes(name) : outcome === 'failed' && text.includes(`"${name}"`))

/** An allowed domain can also be a template, or any other text. */
const HOST_NAME = /^([a-z\d]([a-z\d-]{0,61}[a-z\d])?\.)*[a-z\d]([a-z\d-]{0,61}[a-z\d])?\.?$/i

/** `localhost` must not stand in for a domain that a role allows, and that the server refuses. */
function listNames(role: Role): readonly string[] {
  const own = (role.allowed_domains ?? [])
    .map((domain) => domain.replaceAll('*', 'test'))
    .filter((domain) => HOST_NAME.test(domain))
    .flatMap((domain) => [`test.${domain}`, domain, `test@${domain}`])
  if (own.length > 0 && (role.allow_subdomains || role.allow_bare_domains)) return own
  return [...own, 'localhost', ...(role.require_cn === false ? [''] : [])]
}

let requestWithoutName: Promise<string> | undefined

/** Returns a signing request without a common name, so that the name beside it applies. */
const provideRequest = (): Promise<string> =>
  (requestWithoutName ??= createSigningRequest('O=vault-drill test'))

let signingRequest: Promise<string> | undefined

/** Lets an issuer sign a request, which needs no role. */
export const usePkiIssuer: Use = async (place, id) => {
  const { obstacle, expiresAt } = await inspectIssuer(place, id)
  if (obstacle) return { ...obstacle, expiresAt }
  // With its space, the name is no host name, which a CA with name constraints would refuse.
  signingRequest ??= createSigningRequest('CN=vault-drill test')
  const body = { csr: await signingRequest, exclude_cn_from_sans: true }
  return { ...(await requestCertificate(place, `issuer/${id}/sign-verbatim`, body)), expiresAt }
}

async function requestCertificate({ api, url }: Place, path: string, body: object) {
  type Issued = { certificate: string; issuing_ca: string }
  const issued = await ask<Issued>(api, `${url}${path}`, { ...body, ttl: '1m' })
  const { publicKey } = new X509Certificate(issued.issuing_ca)
  return new X509Certificate(issued.certificate).verify(publicKey)
    ? used('issued a certificate')
    : failed('its certificate does not match its CA')
}

/** Returns the ID of the issuer that has this ID or name, or that is the `default`. */
async function findIssuer({ api, url }: Place, reference: string): Promise<string | undefined> {
  type Listing = { key_info?: Record<string, { issuer_name: string; is_default: boolean }> }
  const listing = await ask<Listing>(api, `${url}issuers?list=true`).catch(ignoreStatus(404))
  const found = Object.entries(listing?.key_info ?? {}).find(([id, issuer]) =>
    [id, issuer.issuer_name, issuer.is_default && 'default'].includes(reference),
  )
  return found && encodePath(found[0])
}

/** `obstacle` is set if the issuer cannot sign in the isolated server. */
async function inspectIssuer({ api, url, savedAt }: Place, id: string) {
  const { certificate, key_id, usage } = await ask<Issuer>(api, `${url}issuer/${id}`)
  const expiresAt = Number(new X509Certificate(certificate).validToDate)
  const findObstacle = async (): Promise<Tried | undefined> => {
    if (!key_id) return idle('it has no private key')
    if (!usage.includes('issuing-certificates')) return idle('it is retired')
    if (expiresAt <= savedAt) return idle('it has expired')
    if (expiresAt <= Date.now()) return unchecked('its CA has expired since the snapshot')
    type Key = { key_type: string; managed_key_id?: string }
    const key = await ask<Key>(api, `${url}key/${key_id}`).catch(ignoreStatus(403))
    return key?.managed_key_id || key?.key_type.startsWith('external') ? EXTERNAL_KEY : undefined
  }
  return { obstacle: await findObstacle(), expiresAt }
}
