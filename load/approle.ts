// Applications log in with AppRole. Each login stores a token and its lease.
import { check, fail } from 'k6'
import http from 'k6/http'
import type { Options } from 'k6/options'

const { VAULT_ADDR, VAULT_TOKEN = '' } = __ENV
const RATE = Number(__ENV.RATE ?? 20)
const params = { headers: { 'X-Vault-Token': VAULT_TOKEN }, timeout: '5s' }

export const options: Options = {
  scenarios: {
    logins: {
      executor: 'constant-arrival-rate',
      rate: RATE,
      duration: '1m',
      preAllocatedVUs: Math.max(50, RATE),
    },
  },
  thresholds: {
    http_req_duration: ['p(95)<200'],
    http_req_failed: ['rate<0.01'],
    checks: ['rate>0.99'],
  },
}

function configure(path: string, data: object = {}) {
  const response = http.post(`${VAULT_ADDR}/v1/${path}`, JSON.stringify(data), params)
  if (response.error_code) fail(`${path}: ${response.error || response.body}`)
  return response
}

export function setup() {
  const role = 'auth/load-approle/role/shop'
  configure('sys/auth/load-approle', { type: 'approle' })
  configure(role, { role_id: 'shop', token_ttl: '1h' })
  return { role_id: 'shop', secret_id: configure(`${role}/secret-id`).json('data.secret_id') }
}

export default function (credentials: object): void {
  const url = `${VAULT_ADDR}/v1/auth/load-approle/login`
  const login = http.post(url, JSON.stringify(credentials), { timeout: '5s' })
  if (!check(login, { 'the status is 200': ({ status }) => status === 200 })) return
  check(login, { 'the login returns a token': () => Boolean(login.json('auth.client_token')) })
}
