import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { beforeAll, expect, test } from 'vitest'
import { NODES, Staging } from '../../tests/support/staging.ts'
import { confirmHeal, healAsTold, unsealAll } from '../../tests/support/staging-drill.ts'
import { randomNumber } from '../lib/choose.ts'

/** `heal` is killed at random moments. DRILL_SEED repeats them. */

const SEED = process.env.DRILL_SEED ?? Date.now().toString(36)
const DATA = '/srv/vault/raft-data'

let staging: Staging
let drills = 0

/** The data folder is a plain folder on kv-a, a link on kv-b, and a small disk on kv-c. */
beforeAll(async () => {
  staging = await Staging.start('vault')
  const change = async (node: string, script: string) => {
    await staging
      .host(node)
      .script(`systemctl stop vault; ${script}; systemctl start vault`, 60_000)
    await unsealAll(staging)
  }
  await change('kv-b', `mv ${DATA} /srv/real; ln -s /srv/real ${DATA}`)
  await change(
    'kv-c',
    `mv ${DATA} /srv/old; mkdir ${DATA}; mount -t tmpfs -o size=200m tmpfs ${DATA}; cp -a /srv/old/. ${DATA}`,
  )
  const content = `${readFileSync(join(import.meta.dirname, './ssh/host.sh'))}\nmain "$@"`
  for (const node of NODES) await staging.host(node).put([{ path: '/srv/host.sh', content }])
  return staging.stop
})

/** Writes a secret, and leaves the hosts as a drill does that dies when its repair begins. */
async function loseAllData(): Promise<string> {
  const id = `drill-20270101t000000-${String(++drills).padStart(8, '0')}`
  await staging.ada(
    `vault kv put apps/kept/${id} a=b; vault operator raft snapshot save ~/last.snap`,
  )
  const clusterId = await staging.ada('cluster api secrets sys/health | jq -r .cluster_id')
  const script = `set -e; state=/run/vault-drill-${id}
    mkdir -p $state/undo; touch $state/armed; echo host-destroyed > $state/allowed
    bash /srv/host.sh vault-drill any ${id} vault.service ${DATA} data_aside ${clusterId}
    rm -r $state`
  await Promise.all(NODES.map((node) => staging.host(node).script(script, 60_000)))
  return id
}

const listServers = () =>
  Promise.all(NODES.map((node) => staging.host(node).script('systemctl show -p MainPID vault')))

const STEPS = ['copy the old', 'stop the server', 'move the data of', 'move the copy', 'start the']

const MOMENTS = Array.from({ length: 10 }, (_, i) => ({
  step: STEPS[i % STEPS.length],
  afterMs: randomNumber(SEED, `${i}`) % 700,
  isDiskFull: i === 5,
}))

test.for(MOMENTS)(
  `killed $afterMs ms into $step, full disk: $isDiskFull, seed ${SEED}`,
  async ({ step, afterMs, isDiskFull }) => {
    const id = await loseAllData()
    await staging.ada(
      'cluster init ~/temporary.json; cluster start kv-a; cluster retry is kv-a 503',
    )
    const newer = await staging.host('kv-a').script(`stat -c %i ${DATA}/vault.db`)
    const servers = await listServers()
    const [yes] =
      /--yes \w+/.exec((await staging.desk('drill heal staging --old-data')).output) ?? []
    // This disk fills up after the check for free space, just before the copy.
    const fillThenCopy = `#!/bin/sh\nrm "$0"; cat /dev/zero > ${DATA}/filler; exec /bin/cp "$@"`
    if (isDiskFull)
      await staging
        .host('kv-c')
        .put([{ path: '/usr/local/bin/cp', content: fillThenCopy, mode: 0o755 }])
    await staging.ada(`: > ~/killed.log
    /opt/node/node /opt/vault-drill/harness/cli.ts heal staging --old-data ${yes} > ~/killed.log 2>&1 &
    until grep -q '^kv.*: ${step}' ~/killed.log; do kill -0 $! || { cat ~/killed.log; false; }; sleep 0.02; done
    sleep ${afterMs / 1000}; kill -KILL $! || ${isDiskFull}`)
    if (isDiskFull) {
      const { output } = await confirmHeal(staging, '--old-data')
      expect(output).toMatch(/kv-c has .* free.*a copy of the old data needs .*Free that space/)
      expect(await listServers()).toEqual(servers)
      await staging.host('kv-c').script(`rm ${DATA}/filler`)
    }

    await healAsTold(staging)
    const count = (path: string) =>
      staging.ada(`vault kv list -format=json apps/${path} | jq length`)
    expect([await count('tenants'), await count('kept')]).toEqual(['100', `${drills}`])
    const kept = `cd ${DATA}.vault-drill; test -s ${id}/vault.db && stat -c %i ${id}.newer-*/vault.db`
    expect(await staging.host('kv-a').script(kept)).toBe(newer)
    await staging.host('kv-c').script(`rm -r ${DATA}/.vault-drill/${id}`)
  },
)

test('a drill is refused when a disk has no room for the repair', async () => {
  await staging.consent()
  await staging
    .host('kv-c')
    .script(`fallocate -l $(($(df --output=avail ${DATA} | tail -n 1) - 25000))K ${DATA}/filler`)
  const { output } = await staging.desk('drill run full-restore --on staging --dry-run')
  await staging.host('kv-c').script(`rm ${DATA}/filler`)
  expect(output).toMatch(/kv-c has .* free.*the repair needs/)
})

test('a data folder that a procedure has removed is created again', async () => {
  await loseAllData()
  await staging.host('kv-a').script(`rmdir ${DATA}`)
  await healAsTold(staging)
})

test('a cluster that people have restored is not rolled back, and a refused token is named', async () => {
  await loseAllData()
  await staging.ada(
    'cluster restore ~/last.snap; VAULT_TOKEN=$(< ~/drill-token) vault token revoke -self',
  )
  const servers = await listServers()
  const { output } = await confirmHeal(staging, '--old-data')
  expect(output).toMatch(/never rolled back.*all nodes of staging serve.*the token is invalid/s)
  expect(await listServers()).toEqual(servers)
})
