// Services get short-lived certificates from the PKI engine, which stores each one.
import { check, fail } from 'k6'
import http from 'k6/http'
import type { Options } from 'k6/options'

const { VAULT_ADDR, VAULT_TOKEN = '' } = __ENV
const RATE = Number(__ENV.RATE ?? 20)
const params = { headers: { 'X-Vault-Token': VAULT_TOKEN }, timeout: '5s' }

export const options: Options = {
  scenarios: {
    certificates: {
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

export function setup(): void {
  configure('sys/mounts/load-pki', { type: 'pki' })
  configure('load-pki/root/generate/internal', { common_name: 'Load test CA', key_type: 'ec' })
  configure('load-pki/roles/service', { allow_any_name: true, key_type: 'ec', ttl: '1h' })
}

export default function (): void {
  const request = JSON.stringify({ common_name: `service-${__VU}.example.com` })
  const issued = http.post(`${VAULT_ADDR}/v1/load-pki/issue/service`, request, params)
  if (!check(issued, { 'the status is 200': ({ status }) => status === 200 })) return
  check(issued, { 'a certificate is issued': () => Boolean(issued.json('data.certificate')) })
}
