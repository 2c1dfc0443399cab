import { expect, test } from 'vitest'
import { NODES, TestHosts } from '../support/test-hosts.ts'

test('watch measures a failover that someone else causes, and removes its secrets', async () => {
  await using hosts = await TestHosts.start('vault')
  const printed = await hosts.ada(`
    leaders() { timeout 90 sh -c "until [ \\$(grep -c 'is leader' ~/watch.log) -ge $1 ]; do sleep 0.2; done"; }
    for node in ${NODES.join(' ')}; do ! cluster is $node 200 || break; done
    trap 'cat ~/watch.log' EXIT
    : > ~/watch.log
    {
      leaders 1; sleep 2
      ssh -n $node sudo systemctl stop vault >&2
      leaders 2; sleep 15
      echo end
    } | drill watch staging --expect failover --for 4min > ~/watch.log 2>&1`)
  expect(printed).toMatch(/^PASSED .*✓ Failover/ms)
  expect(await hosts.ada('vault kv list -format=json apps | jq -c')).toBe('["tenants/"]')
})
