import { beforeAll, expect, test } from 'vitest'
import { CANARY, CANARY_SETTINGS, writeCanaryProcedure } from '../../tests/support/canary.ts'
import { NODES, Staging } from '../../tests/support/staging.ts'
import { confirmed, withChanges } from '../../tests/support/staging-drill.ts'
import { unpackInline } from '../verdict/record/secrets.ts'

let staging: Staging

beforeAll(async () => {
  staging = await Staging.start('vault')
  await staging.ada(`vault kv put apps/payments colour=${CANARY}-data`)
  await staging.consent()
  return staging.stop
})

const REPAIR = [
  `for node in ${NODES.join(' ')}; do ssh -n $node 'sudo systemctl reset-failed vault; sudo systemctl start vault'; done`,
  `./cluster unseal ~/keys.json ${NODES.join(' ')}`,
  './cluster wait-for-voters',
  // The server writes the path of a new mount to its log.
  `vault secrets enable -path=${CANARY}-log-$RANDOM kv`,
  'vault kv get apps/payments',
].join('; ')

test.for([
  { result: 'passed', last: 'true', shown: 'prose', because: /./ },
  {
    result: 'failed',
    last: `ls /${CANARY}`,
    shown: 'data',
    because: /repair\.md, step 3 \(line \d+\): a command in line 13 ended with exit status 2/,
  },
])(
  'a live drill that has $result leaves the canary in no file',
  async ({ result, last, shown, because }) => {
    const content = writeCanaryProcedure(`${REPAIR}; ${last}`)
    await staging.host('desk').put([{ path: '/home/ada/team/runbook/repair.md', content }])
    const project = await withChanges(staging, {
      'runbook.procedures.start-nodes': `repair.md#Check ${CANARY}-heading`,
      'runbook.may-fail': CANARY_SETTINGS['may-fail'],
      'clusters.staging.runbook.environment': CANARY_SETTINGS.environment,
      'clusters.staging.runbook.substitutions': CANARY_SETTINGS.substitutions,
    })
    const options = await confirmed(staging, `standby-loss ${project}`)
    const { output } = await staging.desk(`drill run ${options}`)

    expect(output).toContain(`${CANARY}-${shown}`)
    const search = `grep -rlsD skip ${CANARY} /home /tmp /var/tmp /run/vault-drill* | sort`
    const found = await Promise.all(
      ['desk', ...NODES].map((host) => staging.host(host).script(`${search} || true`)),
    )
    expect(found.join('').trim().split('\n')).toEqual([
      '/home/ada/team/other.yaml',
      '/home/ada/team/runbook/repair.md',
    ])
    expect(unpackInline(await staging.ada('cat reports/latest/report.html'))).not.toContain(CANARY)
    const verdict = JSON.parse(await staging.ada('cat reports/latest/*/verdict.json'))
    expect(verdict, output).toMatchObject({ result })
    expect(await staging.ada('cat reports/latest/report.md')).toMatch(because)
  },
)
