import { beforeAll, expect, test } from 'vitest'
import { Staging } from '../support/staging.ts'
import { activeFaults, confirmed, nodeWith, secretsLeft } from '../support/staging-drill.ts'

let staging: Staging

beforeAll(async () => {
  staging = await Staging.start('vault')
  return staging.stop
})

test('a live drill needs consent, kills the leader over SSH, and leaves nothing behind', async () => {
  const refused = await staging.desk('drill run leader-crash --on staging --dry-run')
  expect(refused).toMatchObject({ exitCode: 64, output: expect.stringContaining('consent') })
  await staging.consent()
  const printed = await staging.ada(`drill run ${await confirmed(staging, 'leader-crash')}`)
  expect(printed).toMatch(/^PASSED leader-crash/m)
  expect(await activeFaults(staging)).toBe('')
  expect(await secretsLeft(staging)).toBe('')
})

test('watch measures a failover that someone else causes', async () => {
  const printed = await staging.ada(`
    leaders() { timeout 90 sh -c "until [ \\$(grep -c 'is leader' ~/watch.log) -ge $1 ]; do sleep 0.2; done"; }
    trap 'cat ~/watch.log' EXIT
    : > ~/watch.log
    {
      leaders 1; sleep 2
      ssh -n ${await nodeWith(staging, 200)} sudo systemctl stop vault >&2
      leaders 2; sleep 15
      echo end
    } | drill watch staging --expect failover --for 4min > ~/watch.log 2>&1`)
  expect(printed).toMatch(/^PASSED .*✓ Failover/ms)
  expect(await secretsLeft(staging)).toBe('')
})
