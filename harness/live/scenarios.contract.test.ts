import { beforeAll, describe, expect, test } from 'vitest'
import { Staging } from '../../tests/support/staging.ts'
import { activeFaults, confirmed, secretsLeft } from '../../tests/support/staging-drill.ts'

/** Built-in scenarios run unchanged on real hosts, with the team's procedures. */

const SCENARIOS = {
  vault: [
    ...['leader-crash', 'standby-loss', 'step-down:stop', 'quorum-loss:disks-kept'],
    ...['network:leader-isolated', 'network:standby-isolated', 'network:leader-without-peers'],
    ...['network:bridge', 'network:one-way', 'leader-hangs:frozen', 'node-replacement:standby'],
  ],
  openbao: ['leader-crash'],
}

describe.each(['vault', 'openbao'] as const)('%s', (product) => {
  let staging: Staging

  beforeAll(async () => {
    staging = await Staging.start(product)
    await staging.consent()
    return staging.stop
  })

  async function expectPassed(args: string): Promise<string> {
    const { exitCode, output } = await staging.desk(`drill run ${await confirmed(staging, args)}`)
    expect(exitCode, output).toBe(0)
    expect(await activeFaults(staging)).toBe('')
    expect(await secretsLeft(staging)).toBe('')
    return output
  }

  test.for(SCENARIOS[product])('%s passes', async (name) => void (await expectPassed(name)))

  test('the monthly drill restores all nodes from a backup, and is signed', async () => {
    const output = await expectPassed('full-restore')
    expect(output).toContain('✓ a new, valid snapshot of this cluster is stored')
    const [, oldData] = /the old data of kv-a stays in ([^\s,]+)/.exec(output) ?? []
    await staging.host('kv-a').script(`test -s ${oldData}/vault.db`)
    await staging.ada(`drill evidence sign reports/latest --key ~/.ssh/id_ed25519 --operator 'Ada <ada@example.com>'
      echo "ada@example.com $(cat ~/.ssh/id_ed25519.pub)" > ~/signers
      drill evidence verify reports/latest --signers ~/signers`)
    // The command exits with 1, because other rows have no evidence.
    await staging.desk('drill evidence report --from reports --out ~/audit.html')
    expect(await staging.ada('cat ~/audit.html')).toContain('Real cluster staging')
  })
})
