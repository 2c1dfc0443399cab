// 100 tenants read their credentials, and sometimes write them. The load is open-loop: a request is
// sent when it is due, even if earlier ones are still in flight.
import { fail } from 'k6'
import exec from 'k6/execution'
import http from 'k6/http'
import type { Options } from 'k6/options'

const { VAULT_ADDR, VAULT_TOKEN = '', DURATION = '1m' } = __ENV
const RATE = Number(__ENV.RATE ?? 90)
const WRITES = Number(__ENV.WRITES ?? 0.1)
const LISTS = Number(__ENV.LISTS ?? 0)
const DOUBLINGS = Number(__ENV.DOUBLINGS ?? 0)
const TENANTS = 100

const params = { headers: { 'X-Vault-Token': VAULT_TOKEN }, timeout: '2s', redirects: 0 }
const rates = Array.from({ length: DOUBLINGS + 1 }, (_, i) => RATE * 2 ** i)

export const options: Options = {
  scenarios: {
    tenants: {
      executor: 'ramping-arrival-rate',
      startRate: RATE,
      stages: rates.flatMap((target) => [
        { target, duration: '0s' },
        { target, duration: DURATION },
      ]),
      preAllocatedVUs: Math.ceil(RATE / 1.8), // each sends a request about every 0.55 s
      maxVUs: 2 * RATE, // enough if every request times out
    },
  },
  thresholds: { http_req_duration: ['p(99)<50'], http_req_failed: ['rate<0.001'] },
  discardResponseBodies: true,
}

const url = (n: number) => `${VAULT_ADDR}/v1/secret/data/tenants/load-${n % TENANTS}/credentials`
const body = (n: number) =>
  JSON.stringify({ data: { api_key: `key-${n}`, secret: `load-${n % TENANTS}` } })

export function setup(): void {
  const writes = Array.from({ length: TENANTS }, (_, n) => {
    return { method: 'POST', url: url(n), body: body(n), params: { ...params, timeout: '5s' } }
  })
  const refused = http.batch(writes).find(({ status }) => status !== 200)
  if (refused) fail(`${refused.url} returned ${refused.status}`)
}

export default function (): void {
  const n = exec.scenario.iterationInTest
  const place = (n * 0.6180339887) % 1 // spreads writes and lists evenly
  if (place < WRITES) {
    http.post(url(n), body(n), params)
  } else if (place < WRITES + LISTS) {
    http.get(`${VAULT_ADDR}/v1/secret/metadata/tenants?list=true`, params)
  } else {
    http.get(url(n), params)
  }
}
