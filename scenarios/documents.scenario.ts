import { join } from 'node:path'
import {
  type Drill,
  hostDestroyed,
  kill,
  minutes,
  recovery,
  runbook,
  scenario,
  seconds,
} from 'vault-drill'
import { run } from './changes-after-backup.ts'

const suites = ['weekly'] as const
/** The procedures name them. */
const cluster = { nodes: 3 } as const

/** Each step of these procedures shows a finding. A step fails when its finding is no longer there. */
async function showFindings(drill: Drill, procedure: string): Promise<void> {
  const path = join(import.meta.dirname, `../docs/deficiencies/${procedure}.md`)
  await drill.check(`every finding of ${procedure}.md is still there`, 'yes', async () => {
    await drill.runProcedure(path)
    return 'yes'
  })
}

/** Three applications read the same key. The last one begins so late that the cache is almost over. */
const START_APPLICATIONS = `
  redis-server --save '' --daemonize yes > /dev/null
  read_with() { python3 -c "from application import *; $2" > $1 2> /dev/null & }
  read_with no-cache "follow(lambda: vault.read_secret('$key'))"
  read_with cache "follow(lambda: read('$key'))"
  read_with cache-later "time.sleep(270); follow(lambda: read('$key'))"
  wait_for 60 test -s cache && wait_for 60 test -s no-cache`

/** Vault serves without its first leader, and not without the next one. */
async function useApplication(drill: Drill): Promise<void> {
  await showFindings(drill, 'application')
  const type = (commands: string) =>
    run(
      drill,
      `export VAULT_ADDR PYTHONPATH=~/runbook REQUESTS_CA_BUNDLE=$VAULT_CACERT LOGURU_LEVEL=CRITICAL
      key=$(path_of a); ${commands}`,
    )
  const lastGotBy = async (application: string) =>
    (await type(`tail -n 2 ${application} | cut -d ' ' -f 3-`)).split('\n')
  await type(`put_secret $key old-key; ${START_APPLICATIONS}`)
  const startMs = Date.now()
  await drill.inject(kill('leader'))
  await drill.served()
  await drill.check(
    'what an application gets while another node takes over',
    ['an error', 'old-key'],
    () => lastGotBy('no-cache'),
  )
  await type('put_secret $key new-key')

  await drill.inject(kill('leader'))
  await drill.check('an application can start while Vault is down', 'no', () =>
    type('python3 -c "import application" 2> /dev/null && echo yes || echo no'),
  )
  const untilOver = startMs + minutes(5) + seconds(10) - Date.now()
  await drill.wait('the cache of the design lasts for 5 min', untilOver)
  drill.note(await type('tail -n 9 no-cache cache cache-later'))
  await drill.check('what the cache gives after 5 min', ['old-key', 'an error'], () =>
    lastGotBy('cache'),
  )
  await drill.check(
    { id: 'cache-lasts', title: 'what a cache gives that is 30 s old by then' },
    ['old-key'],
    () => lastGotBy('cache-later'),
  )
  await drill.runProcedure('start-nodes')
}

/** Returns the policies of the token that an application gets. */
async function logInFromPod({ cluster }: Drill): Promise<readonly string[]> {
  const vault = cluster.vault('balancer')
  const post = <T>(path: string, body: object) => vault.call<T>('POST', path, { body })
  await post('sys/auth/kubernetes', { type: 'kubernetes' })
  await post('auth/kubernetes/config', { kubernetes_host: 'https://kubernetes.default.svc' })
  const name = cluster.product
  await post('auth/kubernetes/role/app', {
    bound_service_account_names: name,
    bound_service_account_namespaces: 'vault',
    token_policies: 'tenant-access',
    token_no_default_policy: true,
  })
  const jwt = await (await cluster.operator()).script(`kubectl -n vault create token ${name}`)
  type Login = { readonly auth: { readonly token_policies: readonly string[] } }
  const { auth } = await post<Login>('auth/kubernetes/login', { role: 'app', jwt: jwt.trim() })
  return auth.token_policies
}

export default {
  healthy: scenario('What the documents say of a healthy cluster is still wrong', {
    source: 'RB 3, 4.2, 5, 6; HLD',
    suites,
    cluster,
    objectives: [],
    async body(drill) {
      for (const procedure of ['backup', 'running-cluster', 'new-server'])
        await showFindings(drill, procedure)
    },
  }),

  application: scenario('Two leaders are killed, and applications use the client of the design', {
    source: 'HLD, Vault client configuration; testing strategy; caching strategy',
    suites,
    cluster,
    objectives: [],
    procedures: { 'start-nodes': {} },
    deadlineMs: minutes(9),
    body: useApplication,
  }),

  'lost-cluster': scenario('The restore of the documents still fails as it did', {
    source: 'RB 4.1',
    suites,
    cluster,
    objectives: [],
    before: runbook('backup'),
    fault: hostDestroyed('all'),
    repair: (drill) => showFindings(drill, 'lost-cluster'),
    deadlineMs: minutes(8),
  }),

  kubernetes: scenario('The design is still wrong about Kubernetes, and applications log in', {
    source: 'HLD, production environment and authentication methods',
    suites: ['kubernetes'],
    on: 'kubernetes',
    product: 'vault', // the procedure names its pods
    objectives: [],
    async body(drill) {
      await showFindings(drill, 'kubernetes')
      // Runbooks of teams type commands there.
      await drill.check('an address outside of the drill, for a pod', 'unreachable', async () => {
        const ask = 'kubectl exec vault-0 -- wget -T 3 -O - http://192.0.2.1 2>&1 || true'
        const says = await (await drill.cluster.operator()).script(ask)
        return /unreachable/.exec(says)?.[0] ?? says
      })
      const title = 'an application logs in with its ServiceAccount'
      await drill.check(title, ['tenant-access'], () => logInFromPod(drill))
    },
  }),

  'raft-timing': scenario('The leader is killed, with the Raft timing of the design', {
    source: 'HLD, leader failure',
    suites,
    cluster: { raftMultiplier: 5 },
    fault: kill('leader'),
    repair: runbook('start-nodes'),
    objectives: [
      recovery(seconds(30), { source: 'ours' }),
      recovery(seconds(5), { id: 'design', source: 'HLD, leader failure', isInformational: true }),
    ],
  }),
}
