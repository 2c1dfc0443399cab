import exec from 'k6/execution'
import http from 'k6/http'

/**
 * A KV workload: 100 tenants read their credentials, and sometimes write them. If the plan has
 * `lists`, the tenants are listed too. The load is open-loop: requests are sent on schedule, even if
 * earlier ones are still in flight.
 */

declare const __ENV: Record<string, string>
declare const console: { log(text: string): void }
declare const open: (path: string) => string

const plan = JSON.parse(__ENV.LOAD ?? '{}')
const { perSecond, lengthMs, writes, lists = 0, doublings = 0, url, ip } = plan
const headers = { 'X-Vault-Token': open('/load/token').trim() }
const TENANTS = 100
const TIMEOUT_MS = 2000

export const options = {
  scenarios: {
    load: {
      executor: 'ramping-arrival-rate',
      startRate: perSecond,
      timeUnit: '1s',
      stages: Array.from({ length: doublings + 1 }, (_, i) => perSecond * 2 ** i).flatMap(
        (target) => [
          { target, duration: '0s' },
          { target, duration: `${lengthMs}ms` },
        ],
      ),
      // One virtual user sends a request about every 0.55 s.
      preAllocatedVUs: Math.ceil(perSecond / 1.8),
      maxVUs: Math.ceil((perSecond * TIMEOUT_MS) / 1000),
      gracefulStop: `${TIMEOUT_MS + 1000}ms`,
    },
  },
  hosts: { balancer: ip },
  discardResponseBodies: true,
  systemTags: ['expected_response'],
}

export default function (): void {
  const n = exec.scenario.iterationInTest
  // The harness waits for this line in k6's log.
  if (n === 0) console.log('the load begins')
  const path = `${url}/v1/secret/data/tenants/load-${n % TENANTS}/credentials`
  const place = (n * 0.6180339887) % 1 // spreads writes and lists evenly
  const settings = { headers, timeout: TIMEOUT_MS, redirects: 0 }
  // For a request that gets no connection, k6 records only the end time.
  exec.vu.metrics.metadata.sent = `${Date.now()}`
  if (place < writes) {
    const body = JSON.stringify({ data: { api_key: `key-${n}`, secret: `load-${n % TENANTS}` } })
    http.post(path, body, { ...settings, tags: { operation: 'write' } })
  } else if (place < writes + lists) {
    const tenants = `${url}/v1/secret/metadata/tenants?list=true`
    http.get(tenants, { ...settings, tags: { operation: 'list' } })
  } else http.get(path, { ...settings, tags: { operation: 'read' } })
}
