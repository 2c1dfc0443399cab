/** Plants one cause after a green run. The first screen and the end of the log must name it. */

import { mkdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { beforeAll, expect, test } from 'vitest'
import { openPage, startBrowser } from './support/browser.ts'
import { CHECKOUT } from './support/checkout.ts'
import { runShell, shell } from './support/run-shell.ts'

const folder = join(CHECKOUT, 'reports/red-night')
const RUN = 'node "$CHECKOUT/harness/cli.ts" run --parallel 1'
const COMMIT = 'git -c user.name=Ada -c user.email=ada@example.com commit -qam change --allow-empty'
/** Takes all cores for 2 of every 4 s, until its shell has ended. Real-time priority needs root. */
const NEIGHBOUR = `for i in $(seq 200); do kill -0 $$ || break; for core in $(seq $(nproc)); do
  chrt -f 2 timeout 2 chrt -f 1 sh -c 'while :; do :; done' & done; sleep 4; done &> /dev/null &`

beforeAll(async () => {
  rmSync(folder, { recursive: true, force: true })
  mkdirSync(folder, { recursive: true })
  await shell(
    `cp "$CHECKOUT"/fixtures/projects/red-night/* .; git init -q; git add .; ${COMMIT}; git tag green
    ${RUN} leader-crash quorum-loss:disks-kept monitoring:sealed`,
    folder,
  )
})

test.for([
  [
    'a procedure',
    "sed -i 's#^hostname#sudo cat /opt/vault/data/raft.db#' start-nodes.md",
    'leader-crash',
    ['> 6 | sudo cat', 'No such file or directory', 'files: start-nodes.md', 'your commit: '],
  ],
  [
    'a configuration',
    "sed -i 's/multiplier = 1/multiplier = 10/' vault.hcl",
    'leader-crash',
    ['the target is 9 s', '+ vault.hcl:6: performance_multiplier = 10'],
  ],
  [
    'an objective',
    "sed -i 's/failover: 9s/failover: 500ms/' vault-drill.yaml",
    'leader-crash',
    ['Failover target: 9 s → 500 ms'],
  ],
  [
    'an application',
    "sed -i 's/continue/exit 1/' shop.sh",
    'quorum-loss:disks-kept',
    ['The application shop', 'it has exited', 'the limit is 10 s'],
  ],
  [
    'an alert rule',
    "sed -i 's/== 0/== 2/' alerts.yml",
    'monitoring:sealed',
    ['VaultSealed was not delivered', '+ alerts.yml, VaultSealed: vault_core_unsealed == 2'],
  ],
  ['a starved host', NEIGHBOUR, 'standby-loss', ['The host was short of CPU time']],
] as const)('a red night names %s', async ([, plant, scenario, texts]) => {
  const script = `git reset -q --hard green\n${plant}\n${COMMIT}; ${RUN} ${scenario}`
  const { status, printed } = await runShell(script, folder)
  expect(status, printed).toBe(plant === NEIGHBOUR ? 2 : 1)

  await using browser = await startBrowser()
  const page = await openPage(browser, join(folder, 'reports/latest/report.html'))
  const firstScreen =
    await page.evaluate<string>(`[...document.querySelectorAll('h1, summary, p, pre')]
    .filter((each) => each.checkVisibility() && each.getBoundingClientRect().bottom < innerHeight)
    .map((each) => each.innerText).join()`)
  for (const seen of [firstScreen, printed.split('\n').slice(-30).join('\n')]) {
    for (const text of texts) expect(seen.replaceAll(/\s+/g, ' ')).toContain(text)
  }
})
