import { beforeAll, expect, test } from 'vitest'
import { Staging } from '../../tests/support/staging.ts'
import {
  activeFaults,
  healAsTold,
  secretsLeft,
  startDrill,
} from '../../tests/support/staging-drill.ts'
import { randomNumber } from '../lib/choose.ts'
import { seconds } from '../lib/time.ts'
import { pause } from '../lib/until.ts'

/** The drill is killed, or loses its network, at random moments. DRILL_SEED repeats them. */

const SEED = process.env.DRILL_SEED ?? Date.now().toString(36)

/** With the seconds after its start in which it has a guard or a fault. */
const SCENARIOS = [
  ['network:leader-isolated', 16],
  ['leader-crash', 10],
  ['full-restore', 22],
  ['leader-hangs:frozen', 16],
  ['node-replacement:standby', 10],
] as const

const MOMENTS = Array.from({ length: 20 }, (_, i) => {
  const [scenario, length] = SCENARIOS[i % SCENARIOS.length] as (typeof SCENARIOS)[number]
  const afterMs = seconds(2) + (randomNumber(SEED, `${i}`) % seconds(length - 2))
  return { scenario, afterMs, how: i % 2 === 0 ? 'is killed' : 'loses its network' }
})

let staging: Staging

beforeAll(async () => {
  staging = await Staging.start('vault')
  await staging.consent()
  return staging.stop
})

test.for(MOMENTS)(`$scenario $how after $afterMs ms, seed ${SEED}`, async (moment) => {
  const { scenario, afterMs, how } = moment
  const drill = await startDrill(staging, scenario)
  await drill.prints(/leads/)
  await pause(afterMs)
  await (how === 'is killed' ? drill.kill() : staging.setOffline(true))
  // This limit is the promise itself. The hosts need 10 s of silence.
  await expect.poll(() => activeFaults(staging), { timeout: seconds(30), interval: 500 }).toBe('')
  if (how !== 'is killed') {
    await drill.kill() // so that "heal" has to do all that is left
    await staging.setOffline(false)
  }
  await drill.result()
  await expect.poll(() => staging.ada('pgrep -u ada -f "terminal.s[h] /tmp" || :')).toBe('')

  await healAsTold(staging)
  expect(await secretsLeft(staging)).toBe('')
  const tenants = await staging.ada('vault kv list -format=json apps/tenants | jq length')
  expect(tenants).toBe('100')
})
