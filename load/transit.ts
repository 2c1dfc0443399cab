// An application encrypts an order with the transit engine, and decrypts it again.
import { check, fail } from 'k6'
import { b64encode } from 'k6/encoding'
import http from 'k6/http'
import type { Options } from 'k6/options'

const { VAULT_ADDR, VAULT_TOKEN = '' } = __ENV
const RATE = Number(__ENV.RATE ?? 30)
const params = { headers: { 'X-Vault-Token': VAULT_TOKEN }, timeout: '5s' }

export const options: Options = {
  scenarios: {
    orders: {
      executor: 'constant-arrival-rate',
      rate: RATE,
      duration: '1m',
      preAllocatedVUs: Math.max(50, RATE),
    },
  },
  thresholds: {
    'http_req_duration{name:encrypt}': ['p(95)<100'],
    'http_req_duration{name:decrypt}': ['p(95)<100'],
    http_req_failed: ['rate<0.01'],
    checks: ['rate>0.99'],
  },
}

function configure(path: string, data: object = {}) {
  const response = http.post(`${VAULT_ADDR}/v1/${path}`, JSON.stringify(data), params)
  if (response.error_code) fail(`${path}: ${response.error || response.body}`)
  return response
}

export function setup(): void {
  configure('sys/mounts/load-transit', { type: 'transit' })
  configure('load-transit/keys/orders')
}

function transit(name: string, data: object) {
  const url = `${VAULT_ADDR}/v1/load-transit/${name}/orders`
  return http.post(url, JSON.stringify(data), { ...params, tags: { name } })
}

export default function (): void {
  const plaintext = b64encode(`order ${__VU}-${__ITER}`)
  const encrypted = transit('encrypt', { plaintext })
  if (encrypted.status !== 200) return
  const decrypted = transit('decrypt', { ciphertext: encrypted.json('data.ciphertext') })
  if (decrypted.status !== 200) return
  check(decrypted.json('data.plaintext'), { 'the order is intact': (text) => text === plaintext })
}
