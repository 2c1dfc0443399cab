/**
 * What each witness decides from what it observes. `faults.contract.test.ts` shows that real
 * clusters give these observations.
 */

import { hash } from 'node:crypto'
import { once } from 'node:events'
import { createServer } from 'node:https'
import type { AddressInfo } from 'node:net'
import { expect, test } from 'vitest'
import { type Reply, startLocalServer } from '../../../tests/support/local-server.ts'
import type { Cluster } from '../../cluster/cluster.ts'
import { VaultApi } from '../../cluster/vault/api.ts'
import { createAuthority, issueCertificate } from '../../lib/certificates.ts'
import { type Endpoint, HttpClient } from '../../lib/http.ts'
import { Secret } from '../../lib/secret.ts'
import { NotYet, pause } from '../../lib/until.ts'
import { DEFAULT_NAMES } from '../../spec/site-names.ts'
import { FAULTS, getFaultKind } from './catalogue.ts'
import { aim, type PlannedFault } from './fault.ts'

const HEALTH = 'GET /v1/sys/health'
const CANARY = 'GET /v1/secret/data/vault-drill/canary'
const WRITE = 'POST /v1/secret/data/vault-drill/canary'
const ENCRYPT = 'POST /v1/transit/encrypt'
const SECRET = 'GET /v1/secret/data/shop/a'
const QUERY = 'GET /api/v1/query'
const BUCKET = `GET /${DEFAULT_NAMES.bucket}`

const leading = (since: string, is_self = true): Reply => [200, { is_self, active_time: since }]
const keyState = (KeyState: string): Reply => [200, { KeyMetadata: { KeyState } }]
const ages = (...all: number[]): Reply => [
  200,
  { data: { result: all.map((age) => ({ value: [0, String(age)] })) } },
]
const listing = (key: string, etag: string): Reply => [
  200,
  `<ListBucketResult><Contents><Key>${key}</Key><ETag>${etag}</ETag></Contents></ListBucketResult>`,
]

const authority = await createAuthority()
const issue = (lifetimeMs: number) =>
  issueCertificate(authority, { names: ['vault-1'], ips: [], lifetimeMs })

/** What can be observed on a healthy cluster. A fault hits `vault-1`. */
const HEALTHY = {
  /** By the start of the method and the path. A function gets the name of the server. */
  replies: {
    [HEALTH]: [200, { cluster_id: 'one', standby: true }],
    'GET /v1/sys/leader': leading('before'),
    [CANARY]: [200],
    [WRITE]: [200],
    [ENCRYPT]: [200, { data: { ciphertext: 'a' } }],
    'POST /v1/transit/decrypt': [200],
    'GET /v1/secret/metadata/shop': [200, { data: { keys: ['a'] } }],
    [SECRET]: [200, { data: { data: { value: 1 } } }],
    'GET /_localstack/health': [200],
    [BUCKET]: listing('a.snap', 'before'),
    [QUERY]: ages(60),
    'POST /': keyState('Enabled'),
  } as Record<string, Reply | ((server: string) => Reply | Promise<Reply>)>,
  healths: ['leader', 'standby', 'standby'],
  process: { id: 'before', isFrozen: false } as { id: string; isFrozen?: boolean } | undefined,
  hasHost: true,
  disk: 'before' as string | undefined,
  log: 'core: post-unseal setup complete',
  /** What each script on a host prints. */
  printed: (): string => '',
  connects: (_from: string, _to: string): boolean => true,
  responseMs: 2,
  aws: 'HTTP/1.1 200 OK',
  whyNoDiskFault: 'the disk is as it was' as string | undefined,
  certificate: await issue(3_600_000),
  wasKilled: false,
  memoryLimit: undefined as number | undefined,
  pod: 'before' as string | undefined,
  machine: 'before' as string | undefined,
  isOn: true,
  isCordoned: false,
  remains: ['the pod vault-1'],
  kubernetes: 'before',
}
type State = Partial<typeof HEALTHY> & { readonly settings?: Record<string, string> }

/** What `prepare` has found on the healthy cluster. */
const FOUND: Record<string, PlannedFault['found']> = {
  'backup-damaged': { key: 'a.snap', etag: 'before' },
  'disk-slow': { 'vault-1': 5 },
  'secrets-deleted': { 'secret/shop/a': hash('sha256', '{"value":1}') },
}
const SETTINGS: Record<string, Record<string, string>> = {
  'secrets-deleted': { path: 'secret/shop/' },
}

const reply = (route: string, to: (typeof HEALTHY.replies)[string]) => ({
  replies: { [route]: to },
})
const SILENT = reply(HEALTH, undefined)
const EXITED = { ...SILENT, process: undefined }
const prints = (text: string) => ({ printed: () => text })
const cut = (...links: string[]) => ({
  connects: (from: string, to: string) => !links.some((link) => `${from} ${to}`.match(link)),
})

/** `unknown`: the probe cannot tell, so the fault counts neither as active nor as repaired. */
type Row = readonly [state: string, State, 'seen' | 'missing' | 'unknown']

const OF_EXIT: readonly Row[] = [
  ['the process is gone', EXITED, 'seen'],
  ['another process runs', { process: { id: 'after' } }, 'seen'],
  ['the same process runs, and does not respond', SILENT, 'missing'],
  ['no process is found, and the node responds', { process: undefined }, 'missing'],
]
const OF_FULL_DISK: readonly Row[] = [
  ['no space is free', prints('0'), 'seen'],
  ['one block is free', prints('4'), 'missing'],
]
const OF_NAMESPACE = (more: State): readonly Row[] => [
  ['all is gone', { ...more, ...SILENT, remains: [] }, 'seen'],
  ['a part of the namespace is left', { ...more, ...SILENT }, 'missing'],
  ['a node still responds', { ...more, remains: [] }, 'missing'],
]
const DISK_FAULT = { whyNoDiskFault: undefined }

/** The states in which each witness is asked, besides the healthy one. */
const WITNESSES: Record<string, readonly Row[]> = {
  kill: OF_EXIT,
  crash: OF_EXIT,
  stop: OF_EXIT,
  freeze: [
    ['it is frozen and silent', { ...SILENT, process: { id: 'before', isFrozen: true } }, 'seen'],
    ['it is frozen, and responds', { process: { id: 'before', isFrozen: true } }, 'missing'],
    ['it is only silent', SILENT, 'missing'],
  ],
  'host-destroyed': [
    ['the disk is gone', { ...SILENT, disk: undefined }, 'seen'],
    ['it has a new disk', { disk: 'after' }, 'seen'],
    ['it is silent, and has its disk', SILENT, 'missing'],
    ['no disk is found, and the node responds', { disk: undefined }, 'missing'],
  ],
  'step-down': [
    ['another node leads', { healths: ['standby', 'leader', 'standby'] }, 'seen'],
    ['it was elected again', reply('GET /v1/sys/leader', leading('after')), 'seen'],
    ['it is just stepping down', reply('GET /v1/sys/leader', leading('after', false)), 'missing'],
    ['the election is not over', { healths: ['standby', 'standby', 'sealed'] }, 'missing'],
    ['too few nodes are left to elect', { healths: ['standby', 'sealed', 'sealed'] }, 'seen'],
  ],
  seal: [
    ['it is sealed', reply(HEALTH, [503]), 'seen'],
    ['it is a standby', reply(HEALTH, [429]), 'missing'],
    ['it is uninitialized', reply(HEALTH, [501]), 'unknown'],
    ['it is silent', SILENT, 'unknown'],
  ],
  'balancer-killed': [
    ['it is silent', SILENT, 'seen'],
    ['it has no healthy node', reply(HEALTH, [503]), 'missing'],
  ],
  'out-of-memory': [
    ['the kernel has killed it', { ...SILENT, wasKilled: true }, 'seen'],
    ['it is back after a kill', { wasKilled: true }, 'missing'],
    ['it is down for another reason', SILENT, 'missing'],
  ],
  isolated: [
    ['both directions are cut', cut('vault-1'), 'seen'],
    ['only its outbound links are cut', cut('^vault-1'), 'missing'],
  ],
  partition: [
    ['it reaches no peer', cut('^vault-1'), 'seen'],
    ['it still reaches one peer', cut('vault-1 vault-2'), 'missing'],
  ],
  'link-cut': [
    ['that link is cut', cut('vault-1 vault-2'), 'seen'],
    ['another link is cut', cut('vault-1 vault-3'), 'missing'],
  ],
  'one-way': [
    ['its outbound links are cut', cut('^vault-1'), 'seen'],
    ['only its inbound links are cut', cut('vault-1$'), 'missing'],
  ],
  'clients-cut': [
    ['the connection times out', prints('TimeoutError'), 'seen'],
    ['the host refuses the connection', prints('ConnectionRefusedError'), 'missing'],
  ],
  'packet-loss': [
    ['packets were dropped', prints('3\n'), 'seen'],
    ['the rule has dropped none', prints('0\n'), 'missing'],
    ['the output is no number', prints('iptables: error'), 'missing'],
  ],
  latency: [
    ['a response takes the added time', { responseMs: 100 }, 'seen'],
    ['a response is faster', { responseMs: 99 }, 'missing'],
  ],
  bandwidth: [
    ['a response takes the time of its size', { responseMs: 25 }, 'seen'],
    ['a response is faster', { responseMs: 24 }, 'missing'],
  ],
  'aws-unreachable': [
    ['the host gets no response', { aws: 'refused' }, 'seen'],
    ['the host gets an error', { aws: 'HTTP/1.1 500 Error' }, 'missing'],
    [
      'LocalStack is down',
      { aws: 'refused', ...reply('GET /_localstack/health', [503]) },
      'unknown',
    ],
  ],
  'aws-error': [
    ['the host gets that error', { aws: 'HTTP/1.1 400 Bad Request' }, 'seen'],
    ['the host gets another error', { aws: 'HTTP/1.1 500 Error' }, 'missing'],
    ['the host gets no response', { aws: 'refused' }, 'unknown'],
  ],
  'kms-key-pending-deletion': [
    ['the key is pending deletion', reply('POST /', keyState('PendingDeletion')), 'seen'],
    ['the deletion was only cancelled', reply('POST /', keyState('Disabled')), 'seen'],
  ],
  'transit-down': [
    ['it is silent', SILENT, 'seen'],
    ['it is sealed', reply(HEALTH, [503]), 'missing'],
  ],
  'transit-sealed': [
    ['it is sealed', reply(HEALTH, [503]), 'seen'],
    ['it is silent', SILENT, 'unknown'],
  ],
  'transit-token-revoked': [
    ['the token is refused', reply(ENCRYPT, [403]), 'seen'],
    ['the server is sealed', reply(ENCRYPT, [503]), 'unknown'],
  ],
  'data-disk-full': OF_FULL_DISK,
  'audit-disk-full': OF_FULL_DISK,
  'disk-hangs': [
    ['no write reaches the disk', DISK_FAULT, 'seen'],
    [
      'a write reaches the disk',
      { ...DISK_FAULT, printed: () => `${performance.now()}` },
      'missing',
    ],
    ['the server has exited', { ...DISK_FAULT, ...EXITED }, 'missing'],
  ],
  'disk-slow': [
    [
      'writes are slow',
      { ...DISK_FAULT, ...reply(WRITE, () => pause(250).then(() => [200])) },
      'seen',
    ],
    // Nothing on loopback takes the 10 s that this delay would add.
    ['writes are fast', { ...DISK_FAULT, settings: { ms: '5000' } }, 'missing'],
    ['writes fail', { ...DISK_FAULT, ...reply(WRITE, [500]) }, 'unknown'],
  ],
  'data-file-damaged': [
    ['it has exited for its file', { ...EXITED, log: 'error: invalid database' }, 'seen'],
    ['it has exited for another reason', EXITED, 'unknown'],
    ['it runs, and does not respond yet', SILENT, 'unknown'],
  ],
  'certificate-expired': [
    ['the certificate has expired', { certificate: await issue(-60_000) }, 'seen'],
  ],
  'secrets-deleted': [
    ['a secret is deleted', reply(SECRET, [404]), 'seen'],
    ['a secret has another value', reply(SECRET, [200, { data: { data: { value: 2 } } }]), 'seen'],
    ['Vault is sealed', reply(SECRET, [503]), 'unknown'],
  ],
  'backup-damaged': [
    ['it has other content', reply(BUCKET, listing('a.snap', 'after')), 'seen'],
    ['an older one is the newest', reply(BUCKET, listing('old.snap', 'before')), 'seen'],
  ],
  'second-init': [
    ['the nodes have different IDs', reply(HEALTH, (name) => [200, { cluster_id: name }]), 'seen'],
    ['no node responds', SILENT, 'missing'],
  ],
  'data-file-locked': [
    ['it is down for the lock', { ...SILENT, log: 'failed to open bolt file: timeout' }, 'seen'],
    ['it has started all the same', { log: 'failed to open bolt file: timeout' }, 'missing'],
    ['it is down for another reason', SILENT, 'missing'],
  ],
  'audit-blocked': [
    ['only the health check gets a response', reply(CANARY, undefined), 'seen'],
    ['the secret does not exist', reply(CANARY, [404]), 'missing'],
    ['Vault has no leader', reply(CANARY, [500]), 'unknown'],
    ['nothing responds', { replies: { [HEALTH]: undefined, [CANARY]: undefined } }, 'unknown'],
  ],
  'region-lost': [
    ['neither hosts nor AWS respond', { ...prints('TimeoutError'), aws: 'timeout' }, 'seen'],
    ['AWS still responds', prints('TimeoutError'), 'missing'],
    ['the hosts still respond', { aws: 'timeout' }, 'missing'],
  ],
  'job-fails': [
    ['the last success is that old', reply(QUERY, ages(26 * 3600)), 'seen'],
    ['the last success is newer', reply(QUERY, ages(26 * 3600 - 1)), 'missing'],
    ['it must never have succeeded, and has', { settings: { hours: '0' } }, 'missing'],
    ['there is no success', reply(QUERY, ages()), 'seen'],
  ],
  'pod-deleted': [
    ['there is no pod', { pod: undefined }, 'seen'],
    ['there is a new pod', { pod: 'after' }, 'seen'],
  ],
  'host-lost': [
    ['the host is off', { ...SILENT, isOn: false }, 'seen'],
    ['the host is off, and the node responds', { isOn: false }, 'missing'],
    ['the node is only silent', SILENT, 'missing'],
  ],
  drained: [
    ['the pod has no host', { machine: undefined }, 'seen'],
    ['the pod has left a cordoned host', { machine: 'after', isCordoned: true }, 'seen'],
    ['the pod has left a host that is not cordoned', { machine: 'after' }, 'missing'],
    ['a new pod is on the same host', { pod: 'after', isCordoned: true }, 'missing'],
  ],
  'namespace-lost': OF_NAMESPACE({}),
  'kubernetes-lost': [
    ...OF_NAMESPACE({ kubernetes: 'after' }),
    ['only the namespace is gone', { ...SILENT, remains: [] }, 'missing'],
  ],
}

const REMAINS_OF_EXIT: readonly Row[] = [
  ['the process is gone', EXITED, 'seen'],
  ['another process is starting', { ...SILENT, process: { id: 'after' } }, 'missing'],
  ['the host was removed', { ...EXITED, hasHost: false }, 'missing'],
]

/** The same for the faults that have other probes for whether they are still active. */
const REMAINS: Record<string, readonly Row[]> = {
  kill: REMAINS_OF_EXIT,
  crash: REMAINS_OF_EXIT,
  stop: REMAINS_OF_EXIT,
  'host-destroyed': [['it has no host', { hasHost: false }, 'seen']],
  'out-of-memory': [
    ['it was only restarted', { memoryLimit: 10 * 2 ** 20 }, 'seen'],
    ['it has more memory, and is still down', { memoryLimit: 2 ** 30, wasKilled: true }, 'seen'],
    ['it has more memory', { memoryLimit: 2 ** 30 }, 'missing'],
  ],
  'disk-slow': [['the syncs are delayed', DISK_FAULT, 'seen']],
  'data-file-locked': [
    ['another process has the lock', { ...SILENT, ...prints('held') }, 'seen'],
    ['the running server has the lock', prints('held'), 'missing'],
    ['nobody has the lock', SILENT, 'missing'],
  ],
}

const listCases = (probes: 'witness' | 'remains', table: typeof WITNESSES) =>
  Object.entries(table).flatMap(([fault, rows]) =>
    [['the cluster is healthy', {}, 'missing'] as Row, ...rows].map(([when, state, outcome]) => {
      return { probes, fault, when, state, outcome }
    }),
  )

test('each fault has a state in which its probes see it', () => {
  const listSeen = (table: typeof WITNESSES) =>
    Object.keys(table).filter((name) => table[name]?.some(([, , outcome]) => outcome === 'seen'))
  expect(listSeen(WITNESSES)).toEqual(FAULTS.map(({ name }) => name))
  expect(listSeen(REMAINS)).toEqual(FAULTS.filter((each) => each.remains).map(({ name }) => name))
})

test.for([...listCases('witness', WITNESSES), ...listCases('remains', REMAINS)])(
  '$probes of $fault: $outcome, if $when',
  async ({ probes, fault, state, outcome }) => {
    const kind = getFaultKind(fault)
    const planned: PlannedFault = {
      ...aim(kind, undefined, state.settings ?? SETTINGS[fault]),
      id: 1,
      on: fault === 'link-cut' ? ['vault-1', 'vault-2'] : ['vault-1'],
      found: FOUND[fault] ?? { 'vault-1': 'before', since: 'before', pod: 'before', id: 'before' },
    }
    using servers = new DisposableStack()
    const cluster = await startCluster(state, servers)
    const results = await Promise.allSettled(
      kind[probes]?.(cluster, planned).map((probe) => probe()) ?? [],
    )
    const errors = results.flatMap((each) => (each.status === 'rejected' ? each.reason : []))
    expect(errors.filter((error) => error instanceof TypeError)).toEqual([])
    expect(results).not.toEqual([])
    const isMissing = errors.every((error) => error instanceof NotYet)
    expect(errors.length === 0 ? 'seen' : isMissing ? 'missing' : 'unknown').toBe(outcome)
  },
)

/** Node's HTTP server refuses Vault's method LIST. */
class ClientWithoutList extends HttpClient {
  override send(request: Parameters<HttpClient['send']>[0]) {
    return super.send({ ...request, method: request.method.replace('LIST', 'GET') })
  }
}

/** Returns a cluster that can only be observed, and that is healthy apart from `changes`. */
async function startCluster(changes: State, servers: DisposableStack): Promise<Cluster> {
  const state = { ...HEALTHY, ...changes }
  const replies = Object.entries({ ...HEALTHY.replies, ...changes.replies })
  const serve = async (name: string) =>
    servers.use(
      await startLocalServer(({ method, url }) => {
        const [, found] = replies.find(([route]) => `${method} ${url}`.startsWith(route)) ?? []
        return typeof found === 'function' ? found(name) : found
      }),
    )
  const [first, others] = [await serve('first'), await serve('others')]
  const vault = (name: string) =>
    new VaultApi(
      name,
      new ClientWithoutList(name === 'vault-1' ? first : others, { keepAlive: false }),
    )
  const withTls = await serveWithTls(state.certificate, servers)
  const url = `http://${others.host}:${others.port}`
  const nodes = ['vault-1', 'vault-2', 'vault-3']
  const shell = async () => ({ script: async () => state.printed() })
  const whyNot = async () => state.whyNoDiskFault
  return {
    nodes,
    names: DEFAULT_NAMES,
    paths: { data: '/opt/vault/data', audit: '/var/log/vault/audit.log' },
    data: { awsUrl: url, options: {} },
    vault,
    endpoint: () => withTls,
    healths: async () => new Map(nodes.map((node, i) => [node, state.healths[i]])),
    waitForLeader: async () => 'vault-1',
    process: { find: async () => state.process },
    machine: { exists: async () => state.hasHost, findDiskId: async () => state.disk },
    server: () => ({
      state: async () => ({ running: state.process !== undefined, exitCode: 137 }),
      logs: async () => state.log,
    }),
    rootShell: shell,
    firewall: { shell, ip: async () => '127.0.0.1' },
    partitions: { connects: async (from: string, to: string) => state.connects(from, to) },
    awsLink: { probe: async () => state.aws },
    can: {
      disk: { whyNotHeld: whyNot, whyNotDelayed: whyNot },
      drain: {
        getPlacement: async () => ({ machine: state.machine, pod: state.pod }),
        isCordoned: async () => state.isCordoned,
        lastMessage: async () => '',
      },
      memory: { wasKilled: async () => state.wasKilled, getLimit: async () => state.memoryLimit },
      monitoring: { prometheus: url },
      namespace: { findRemains: async () => state.remains },
      pods: { findPodUid: async () => state.pod },
      power: { isOn: async () => state.isOn },
      rebuild: { id: async () => state.kubernetes },
      shaping: { responseMs: async () => state.responseMs },
      transit: { api: vault('transit'), getToken: async () => new Secret('transit') },
    },
  } as never
}

async function serveWithTls(
  { cert, key }: typeof HEALTHY.certificate,
  servers: DisposableStack,
): Promise<Endpoint> {
  const server = createServer({ cert, key: key.reveal() }, (_, response) => response.end('{}'))
  await once(
    servers.adopt(server.listen(0, '127.0.0.1'), () => server.close()),
    'listening',
  )
  const { port } = server.address() as AddressInfo
  return { host: '127.0.0.1', port, ca: authority.ca, servername: 'vault-1' }
}
