import { execFileSync, spawn } from 'node:child_process'
import { availableParallelism } from 'node:os'
import { expect, onTestFinished, test } from 'vitest'
import { runDrill } from '../../../tests/support/run-drill.ts'

/** Takes all cores every 15 s, for at most 10 min. Real-time priority needs root. */
function startNeighbour(seconds: number): void {
  execFileSync('chrt', ['-f', '2', 'true'])
  const stall = `chrt -f 2 timeout ${seconds} chrt -f 1 sh -c 'while :; do :; done'`
  const script = `for i in $(seq 40); do for core in $(seq $(nproc)); do ${stall} & done; sleep 15; done`
  const neighbour = spawn('sh', ['-c', script], { stdio: 'ignore' })
  onTestFinished(() => void neighbour.kill())
}

// The case `defects` shows that each of them fails on a quiet host.
test.each(['latency', 'pauses', 'spins', 'failover'])(
  'the defect "%s" does not pass beside a neighbour',
  async (name) => {
    startNeighbour(0.3)
    const { entry, printed } = await runDrill(`tests/scenarios/twins.scenario.ts:${name}`)
    expect(entry.result, printed).toBeOneOf(['failed', 'inconclusive'])
  },
)

test('a healthy cluster meets its SLO beside a neighbour', async () => {
  startNeighbour(0.3)
  const { verdict, printed } = await runDrill('load-slo:small')
  expect(verdict.result, printed).toBe('passed')
})

test('a load test does not fail beside a neighbour that takes all cores all the time', async () => {
  for (let core = 0; core < availableParallelism(); core++) {
    const neighbour = spawn('timeout', ['600', 'sh', '-c', 'while :; do :; done'])
    onTestFinished(() => void neighbour.kill())
  }
  const { verdict, printed } = await runDrill('load-slo:small')
  expect(verdict.result, printed).toBeOneOf(['passed', 'inconclusive'])
})
