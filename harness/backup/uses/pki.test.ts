import { expect, test } from 'vitest'
import { type VaultApi, VaultError } from '../../cluster/vault/api.ts'
import { createAuthority } from '../../lib/certificates.ts'
import { omitForeign } from '../../lib/foreign-text.ts'
import { usePkiIssuer, usePkiRole } from './pki.ts'
import type { Place } from './use.ts'

type Request = { readonly common_name: string; readonly csr: string }

const { ca } = await createAuthority()

/** A mount with one issuer and one role. `refuse` returns the error for a request to sign. */
function mountWith(role: object, refuse: (request: Request) => string | undefined): Place {
  const stored: Record<string, object> = {
    'roles/web': { issuer_ref: 'a', key_type: 'ec', allowed_domains: ['example.com'], ...role },
    'issuers?list=true': { key_info: { a: {} } },
    'issuer/a': { certificate: ca, key_id: 'k', usage: 'issuing-certificates' },
    'key/k': { key_type: 'ec' },
  }
  const call = async (_: string, path: string, { body }: { readonly body?: Request }) => {
    const error = body && refuse(body)
    if (error) throw new VaultError('a', 'POST', path, 400, { errors: [error] })
    return { data: stored[path] ?? { certificate: ca, issuing_ca: ca } }
  }
  return { api: { call } as unknown as VaultApi, url: '', savedAt: Date.now() }
}

test('an issuer signs a name that is no host name, so that no name constraint applies', async () => {
  let request = Buffer.alloc(0)
  const place = mountWith({}, ({ csr }) => {
    request = Buffer.from(csr.replaceAll(/-----.*-----/g, ''), 'base64')
    return undefined
  })
  expect(await usePkiIssuer(place, 'a')).toMatchObject({ outcome: 'used' })
  expect(request.toString('latin1')).toContain('vault-drill test')
})

const refuseName = ({ common_name }: Request): string =>
  /^[\w.@]+$/.test(common_name) ? `no certificate for ${common_name}` : 'that is no name'

test.each<[string, string, object, (request: Request) => string | undefined]>([
  [
    'allows one name',
    'used',
    {},
    (r) => (r.common_name === 'localhost' ? undefined : refuseName(r)),
  ],
  [
    'allows a domain that the server refuses',
    'idle',
    { allow_subdomains: true },
    (r) => (r.common_name === 'localhost' ? undefined : refuseName(r)),
  ],
  ['allows no name', 'idle', {}, refuseName],
  ['has a template', 'idle', { allowed_domains: ['{{identity.entity.name}}'] }, refuseName],
  ['needs no name', 'used', { require_cn: false }, (r) => r.common_name && refuseName(r)],
  ['only signs', 'used', { key_type: 'any' }, (r) => (r.csr ? undefined : 'only signing')],
  [
    'refuses an allowed name',
    'refused',
    {},
    (r) => (r.common_name === 'example.com' ? 'bad key' : refuseName(r)),
  ],
  [
    'has a fixed expiry',
    'unchecked',
    { not_after: '2099-01-01T00:00:00Z' },
    () => 'ttl or not_after',
  ],
])('a role that %s is %s', async (_, outcome, role, refuse) => {
  expect(await usePkiRole(mountWith(role, refuse), 'web')).toMatchObject({ outcome })
})

test("the server's refusal of a role is shown, and not recorded", async () => {
  const place = mountWith({}, () => 'bad setting hunter2')
  const { text } = await usePkiRole(place, 'web')
  expect(text).toContain('hunter2')
  expect(omitForeign(text)).not.toContain('hunter2')
})
