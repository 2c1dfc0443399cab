import { once } from 'node:events'
import { request as httpRequest, type IncomingMessage } from 'node:http'
import { request as httpsRequest } from 'node:https'
import { posix } from 'node:path'
import { json } from 'node:stream/consumers'
import { checkServerIdentity, type PeerCertificate } from 'node:tls'
import type { StoredSeal } from '../../cluster/snapshot/snapshot.ts'
import { getErrorMessage } from '../../lib/error-message.ts'
import { markForeign } from '../../lib/foreign-text.ts'
import { isTrue } from '../../project/user-config.ts'
import { OWN_PORTS } from '../isolation/isolation.ts'
import { RestoreFailed } from '../restore.ts'
import { parseRoute } from './route.ts'
import type { SealConnection, Stanza } from './stanza.ts'

const LOOPBACK = /^(localhost|127\.[\d.]+)$/

/** Connects to a transit seal, whose key is in another Vault. */
export function connectTransit(stanza: Stanza, { keyIds }: StoredSeal): SealConnection {
  const route = parseRoute(stanza.get('address'))
  const url = new URL(route.url)
  stanza.set('disable_renewal', 'true', 'is true: the test must not extend your token')
  const [version = '1'] = /\d+$/.exec(keyIds[0] ?? '') ?? []
  const check = () => checkKey(stanza, route.url, version)
  const isTaken = LOOPBACK.test(url.hostname) && OWN_PORTS.includes(route.port)
  if (!isTaken) return { routes: [route], check }
  url.port = '18200'
  stanza.set('address', url.origin, 'has another port: the isolated server uses this one')
  return { routes: [{ ...route, portInside: Number(url.port) }], check }
}

/**
 * Infers the key's state from the error for decrypting a dummy ciphertext. Encrypting, as a starting
 * server does, would create a missing key.
 * @param version the version of the key that sealed the snapshot
 */
async function checkKey(stanza: Stanza, address: URL, version: string): Promise<void> {
  const path = posix.join(stanza.get('mount_path'), 'keys', stanza.get('key_name'))
  const key = `the transit key ${path} at ${address.origin}`
  const ciphertext = `vault:v${version}:${Buffer.alloc(48).toString('base64')}`
  const { status, says } = await decrypt(stanza, address, ciphertext).catch((cause) => {
    throw new Error(`${key} cannot be used: ${getErrorMessage(cause)}`, { cause })
  })
  if (/message authentication failed|failed to RSA decrypt/.test(says)) return
  if (says.includes('encryption key not found')) {
    throw new RestoreFailed(
      {
        because: `${key} does not exist`,
        explanation: [
          'Check the address and the namespace. If the key was deleted, restore it there: recovery keys cannot open this backup',
        ],
      },
      { separator: '. ' },
    )
  }
  if (says.includes('too old')) {
    throw new RestoreFailed(
      {
        because: `${key} no longer decrypts with version ${version}, which this backup needs`,
        explanation: [
          `"vault write ${path}/config min_decryption_version=${version}" allows it again`,
        ],
      },
      { separator: '. ' },
    )
  }
  const advice =
    status === 403
      ? '. The token is missing, has expired, or may not use this key. Put a valid one into the stanza, or into VAULT_TOKEN if the stanza has none'
      : ''
  throw new Error(`${key} cannot be used: status ${status}, ${markForeign(says)}${advice}`)
}

/** Calls the other Vault as the seal does, with its token and its TLS settings. */
async function decrypt(stanza: Stanza, address: URL, ciphertext: string) {
  const path = posix.join('/v1', stanza.get('mount_path'), 'decrypt', stanza.get('key_name'))
  const name = stanza.get('tls_server_name')
  const options = {
    method: 'PUT',
    agent: false,
    headers: {
      'X-Vault-Request': 'true',
      'X-Vault-Token': stanza.get('token'),
      'X-Vault-Namespace': stanza.get('namespace'),
    },
    ca: stanza.getFile('tls_ca_cert'),
    cert: stanza.getFile('tls_client_cert'),
    key: stanza.getFile('tls_client_key'),
    ...(name && { servername: name }),
    checkServerIdentity: (host: string, certificate: PeerCertificate) =>
      checkServerIdentity(name || host, certificate),
    rejectUnauthorized: !isTrue(stanza.get('tls_skip_verify')),
    signal: AbortSignal.timeout(15_000),
  }
  const send = address.protocol === 'https:' ? httpsRequest : httpRequest
  const request = send(new URL(path, address), options).end(JSON.stringify({ ciphertext }))
  const [response] = (await once(request, 'response')) as [IncomingMessage]
  const body = (await json(response).catch(() => ({}))) as { errors?: readonly string[] }
  const says = body.errors?.join('; ').replaceAll(/\s+/g, ' ').trim()
  return { status: response.statusCode, says: says || 'no reason' }
}
