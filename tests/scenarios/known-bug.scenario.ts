// Bugs of old releases. docs/explanations/bugs.md says on which release each one fails, and on which it passes.
import { join } from 'node:path'
import {
  type Drill,
  failover,
  hostDestroyed,
  incident,
  isolated,
  kill,
  NotYet,
  noLostWrites,
  noOutage,
  rto,
  runbook,
  type ScenarioOptions,
  scenario,
  seal,
  step,
  stepDown,
  wait,
} from 'vault-drill'
import { type InternalDrill, withInternals } from '../../harness/drill/session/drill-api.ts'
import { seconds } from '../../harness/lib/time.ts'
import { letNewNodeLead } from './support/upgrade.ts'

type Body = (drill: InternalDrill) => Promise<unknown>

const bug = (title: string, { body, ...parts }: ScenarioOptions & { readonly body: Body }) =>
  scenario(title, {
    objectives: [noLostWrites()],
    steps: [step(title, withInternals(body))],
    ...parts,
  })

const atStandby = (title: string, body: Body) =>
  bug(title, { requires: ['openbao', 'standbyReads', 'threeNodesOrMore'], body })

/** The HTTP status of a standby's response. */
async function askStandby(
  { cluster }: InternalDrill,
  method: string,
  path: string,
  headers: Readonly<Record<string, string>> = {},
): Promise<number> {
  const [node = ''] = await cluster.standbys()
  const { status } = await cluster.vault(node).http.send({
    method,
    path: `/v1/${path}`,
    headers: { 'X-Vault-Token': cluster.data.rootToken.reveal(), ...headers },
    withinMs: seconds(5),
  })
  return status
}

/** An unauthenticated client cancels an operation that key holders have started. */
async function cancelWithoutToken(drill: InternalDrill, path: string, body: unknown) {
  const vault = drill.cluster.vault(await drill.cluster.waitForLeader())
  await vault.call('PUT', path, { body })
  const canceled = vault.withToken(undefined).call('DELETE', path)
  await canceled.catch((error: Error) => drill.note(error.message))
  await drill.check('an unauthenticated client could not cancel it', true, async () => {
    return (await vault.call<{ started: boolean }>('GET', path)).started
  })
}

/** Creates the user `drill`, who logs in with a password. */
async function makeUser({ cluster }: InternalDrill) {
  const vault = cluster.vault(await cluster.waitForLeader())
  await vault.call('POST', 'sys/auth/userpass', { body: { type: 'userpass' } })
  await vault.call('POST', 'auth/userpass/users/drill', { body: { password: 'right' } })
  /** The status, where it is refused. */
  return (name: string, password: string): Promise<unknown> =>
    vault.call('POST', `auth/userpass/login/${name}`, { body: { password } }).then(
      () => 'logged in',
      ({ status }) => status,
    )
}

/** hashicorp/vault #31742. After each restore, the run restarts a standby and checks that it catches up. */
const restoreIntoRunning = (title: string, restart: 'yes' | 'no') =>
  scenario(title, {
    requires: ['vault', 'logins'],
    cluster: { seal: 'awskms' },
    steps: [
      runbook('backup'),
      incident(hostDestroyed('all'), {
        repair: runbook(join(import.meta.dirname, 'support/restore-into-running.md'), {
          values: { restart },
        }),
      }),
    ],
    objectives: [rto()],
  })

export default {
  'standby-wraps': atStandby('A standby is asked for a wrapped secret', async (drill) => {
    await drill.cluster.vault('balancer').call('POST', 'secret/data/a', { body: { data: {} } })
    await drill.check('the status of the standby', 200, () =>
      askStandby(drill, 'GET', 'secret/data/a', { 'X-Vault-Wrap-TTL': '60' }),
    )
  }),

  'standby-revokes': atStandby('A standby is asked to revoke leases', async (drill) => {
    const logIn = await makeUser(drill)
    await logIn('drill', 'right')
    const leases = 'auth/userpass/login/drill'
    await drill.until('the standby has the lease', async () => {
      const status = await askStandby(drill, 'LIST', `sys/leases/lookup/${leases}`)
      if (status !== 200) throw new NotYet(`its status is ${status}`)
      return true
    })
    await drill.check('the status of the standby', 204, () =>
      askStandby(drill, 'PUT', `sys/leases/revoke-prefix/${leases}`),
    )
  }),

  'lockout-avoided': bug('A user is locked out, and tries another spelling of the name', {
    requires: ['vault'],
    async body(drill) {
      const logIn = await makeUser(drill)
      for (let i = 0; i < 5; i++) await logIn('drill', 'wrong')
      await drill.check('the locked user is refused', 403, () => logIn('drill', 'right'))
      await drill.check('the user DRILL is refused, too', 403, () => logIn('DRILL', 'right'))
    },
  }),

  'rekey-canceled': bug('An unauthenticated client cancels a rekey', {
    requires: ['vault'],
    cluster: { seal: 'awskms' }, // only auto-unseal has recovery keys
    body: (drill) =>
      cancelWithoutToken(drill, 'sys/rekey-recovery-key/init', {
        secret_shares: 5,
        secret_threshold: 3,
      }),
  }),

  'root-token-canceled': bug('An unauthenticated client cancels the generation of a root token', {
    requires: ['vault'],
    cluster: { settings: { generateRootNeedsToken: true } },
    body: (drill) => cancelWithoutToken(drill, 'sys/generate-root/attempt', {}),
  }),

  'old-cannot-lead': scenario('The only node with a new release has led, and crashes', {
    cluster: { upgradeTo: 'current' },
    steps: [
      step('an upgraded node leads', letNewNodeLead, {
        objectives: [noOutage({ informational: true })],
      }),
      incident(kill('leader'), { lasts: '20s', objectives: [failover()] }),
    ],
    objectives: [noLostWrites()],
  }),

  'cut-off-after-restore': restoreIntoRunning('A snapshot is restored into running nodes', 'no'),

  // The same with the workaround.
  'restarted-after-restore': restoreIntoRunning('All nodes are restarted after a restore', 'yes'),

  'gives-up-lead': afterStepDown(
    'A leader steps down, and loses an election within 10 s',
    async (drill) => {
      await drill.inject(seal()) // now the first leader is elected, and has no quorum
      await drill.wait('2s')
    },
  ),

  // The same without the lost election.
  'keeps-lead': afterStepDown('A leader steps down, and no election is lost', (drill) =>
    drill.wait('8s'),
  ),
}

/** The leader steps down while a standby is isolated. Two later step-downs may take 5 s each. */
function afterStepDown(title: string, next: (drill: Drill) => Promise<void>) {
  const maintenance = incident(stepDown(), { objectives: [failover('5s')] })
  return scenario(title, {
    cluster: { nodes: 3 },
    steps: [
      incident(isolated('standby'), {
        uses: [stepDown(), seal()],
        objectives: [rto()],
        async repair(drill) {
          await drill.inject(stepDown())
          await next(drill)
          await drill.heal()
        },
      }),
      maintenance,
      wait('8s', 'a node that has stepped down does not lead for 10 s'),
      maintenance,
    ],
  })
}
