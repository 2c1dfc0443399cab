import { beforeAll, beforeEach, expect, test } from 'vitest'
import { NODES, Staging } from '../../tests/support/staging.ts'
import {
  activeFaults,
  confirmed,
  healAsTold,
  startDrill,
  withChanges,
} from '../../tests/support/staging-drill.ts'
import { minutes } from '../lib/time.ts'

/** A live drill never prolongs an outage. */

let staging: Staging

beforeAll(async () => {
  staging = await Staging.start('vault')
  return staging.stop
})

beforeEach(() => staging.consent())

const substitute = (substitutions: Record<string, string>) =>
  withChanges(staging, { 'clusters.staging.runbook': { substitutions } })

test('an older backup brings an older consent back, and gets its true RPO', async () => {
  const savedAt = Date.now()
  await staging.ada('sleep 20; vault kv patch apps/drill-consent longest_drill=14min')
  const project = await substitute({ 'tail -n 1': 'tail -n 2 | sed -n 1p' })
  const drill = await startDrill(staging, `full-restore ${project}`)
  await drill.prints(/host-destroyed kv/)
  const ageMs = Date.now() - savedAt
  const { exitCode, output } = await drill.result()
  expect(output).toMatch(/survived a restart.*no further fault, because the consent has changed/s)
  expect(exitCode, output).toBe(0)
  const { value, assumedMs } = JSON.parse(
    await staging.ada(`jq '.objectives[] | select(.kind == "rpo")' reports/latest/*/verdict.json`),
  )
  expect((value - assumedMs) / ageMs).toBeGreaterThan(0.9)
  expect((value - assumedMs) / ageMs).toBeLessThan(1.4)
  // The worst case rounds the measured loss up to the interval of the backups.
  expect(value).toBeCloseTo(minutes(30), 0)
})

test('a restore outlasts longest_outage, stop-command and a lost guard; no fault follows', async ({
  onTestFinished,
}) => {
  onTestFinished(async () => void (await staging.ada('rm -f ~/alarm')))
  await staging.consent({ longest_outage: '6s' })
  const project = await substitute({ './cluster restore': 'sleep 12; ./cluster restore' })
  const drill = await startDrill(staging, `full-restore standby-loss ${project}`)
  await drill.prints(/no further fault, because the outage has exceeded longest_outage/)
  await staging.ada('touch ~/alarm')
  await staging.host('kv-b').script('systemctl kill -s KILL vault-drill')
  const countGuards = () =>
    staging.host('kv-b').script('grep -Lw host-destroyed /run/vault-drill-*/allowed | wc -l')
  await expect.poll(countGuards, { timeout: 30_000, interval: 500 }).toMatch('1')
  const { exitCode, output } = await drill.result()
  expect(output).toMatch(/PASSED full-restore/)
  expect(output).not.toMatch(/kill kv-/)
  expect(exitCode).not.toBe(0)
})

test('a person ends a restore, and heal brings the old data back', async () => {
  const project = await substitute({ './cluster restore': 'sleep 600; ./cluster restore' })
  const drill = await startDrill(staging, `full-restore ${project}`)
  const sleeping = () => staging.ada('pgrep -fx "sleep 600" || :')
  await expect.poll(sleeping, { timeout: 180_000, interval: 1000 }).not.toBe('')
  await staging.host('kv-a').script('systemctl stop vault-drill')
  await drill.prints(/stopped because somebody has stopped the unit/)
  await expect.poll(sleeping, { timeout: 30_000 }).toBe('')
  await drill.kill()
  await healAsTold(staging)
  expect(await activeFaults(staging)).toBe('')
})

test('no server is killed when a standby cannot start again', async () => {
  for (const node of NODES) await staging.host(node).script('mv /etc/tls/key.pem /root')
  const options = await confirmed(staging, 'quorum-loss:disks-kept')
  const { exitCode, output } = await staging.desk(`drill run ${options}`)
  expect(output).toMatch(/rehearsal has not shown that kv-. can start again, so no fault/)
  expect(exitCode).toBe(64)
  expect(await staging.ada('cluster down')).toMatch(/^kv-.$/)
  await staging.ada('vault kv put apps/still-serving a=b')
})
