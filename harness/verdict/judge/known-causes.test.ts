import { expect, test } from 'vitest'
import { judgeRun } from '../../../tests/support/judge-run.ts'
import { keptRuns, readKeptRun } from '../../../tests/support/kept-run.ts'
import { ofType } from '../record/find-events.ts'
import type { Event, EventOf, Operation } from '../record/record.ts'

const OF_KEPT_RUNS: Readonly<Record<string, string>> = {
  'restart-before-data': 'late-restart',
  'restore-without-restart': 'no-restart',
}

test('a kept run has a known cause only if that cause has made it fail', () => {
  const found = keptRuns().flatMap((name) => {
    const id = judgeRun(readKeptRun(name)).cause?.known?.id
    return id === undefined ? [] : [[name, id]]
  })
  expect(Object.fromEntries(found)).toEqual(OF_KEPT_RUNS)
})

/** A user's restore that has stopped before it has restored anything. */
const stopped = readKeptRun('script-stopped')
const failed = ofType(stopped.events, 'step').at(-1) as EventOf<'step'>

type Failure = {
  /** The commands of the step. The last one fails. */
  readonly commands?: readonly string[]
  readonly output?: string
  readonly seal?: 'shamir'
  readonly restoredAgoMs?: number
  /** A node leads a second after the failure. */
  readonly leadsLater?: true
  readonly logged?: string
  readonly origin?: 'built-in'
}

function judgeFailure(failure: Failure) {
  const { commands = ['vault status'], output = '', seal, restoredAgoMs, logged } = failure
  const { origin = 'user', leadsLater } = failure
  const { to } = failed
  const why = `\`${commands.at(-1)}\` ended with exit status 2`
  const step: Event = { ...failed, origin, why, output, executed: commands.join('\n') }
  const events = stopped.events
    .filter(({ type }) => type !== 'server-error')
    .map((event): Event => (event === failed ? step : event))
  if (restoredAgoMs !== undefined) {
    const at = to - restoredAgoMs
    events.push({ type: 'restore', at, from: to - 400, to: at, sha256: '' })
  }
  if (logged) {
    events.push({ type: 'server-error', at: to, node: 'vault-1', from: to - 1, to, text: logged })
  }
  const poll = stopped.history.find(({ value }) => value === 'leader') as Operation
  const history = [
    ...stopped.history.filter(({ call }) => call <= to),
    ...(leadsLater ? [{ ...poll, due: to + 1000, call: to + 1000, end: to + 1001 }] : []),
  ]
  const plan = { ...stopped.plan, cluster: { ...stopped.plan.cluster, ...(seal && { seal }) } }
  return judgeRun({ ...stopped, plan, events, history })
}

/** Formats an error as Vault's CLI does. */
const refuse = (request: string, code: number, error: string): string =>
  `Error doing it: Error making API request.\n\nURL: ${request.replace(' ', ' https://vault-1:8200/v1/')}\nCode: ${code}. Errors:\n\n* ${error}`
const init = (error: string) => refuse('PUT sys/init', 400, `parameters ${error}`)
const upload = (code: number, error: string) =>
  refuse('POST sys/storage/raft/snapshot', code, error)
const unseal = (error: string) => refuse('PUT sys/unseal', 400, error)
const cutOff = (host: string) => `Error initializing: Put "https://${host}:8200/v1/sys/init": EOF`

const KEY_SHARES = init('secret_shares,secret_threshold not applicable to seal type awskms')
const RECOVERY_KEYS = init('recovery_shares,recovery_threshold not applicable to seal type shamir')
const OTHER_KEYS = upload(
  400,
  'could not verify hash file, possibly the snapshot is using a different set of unseal keys',
)
const WRONG_SHARE = unseal(
  'unable to retrieve stored keys: invalid key: cipher: message authentication failed',
)
const SEALED = refuse('GET sys/mounts', 503, 'Vault is sealed')
const DENIED = refuse('GET sys/mounts', 403, 'permission denied')
const INVALID = `${DENIED}\n\t* invalid token`
const TEMPORARY = 'VAULT_TOKEN=$(jq -r .root_token init.json)'
const LOGIN = 'vault login $(drill-value root-token)'
const LIST = 'vault secrets list'
const CURL = 'curl -s -X POST \\\n  -d @a.snap "$VAULT_ADDR/v1/sys/storage/raft/snapshot-force"'
const OLD_NAME = 'failed to heartbeat to: peer=vault-2:8201 error=tls: unrecognized name'
const NOW = { restoredAgoMs: 100, leadsLater: true } as const
const EARLIER = { restoredAgoMs: 20_000 }

test.each<[string, Failure]>([
  ['no-restart', { ...NOW, logged: OLD_NAME }],
  ['no-restart', { ...NOW, logged: 'failed: error=tls: unrecognized name peer=vault-2:8201' }],
  ['init-with-key-shares', { output: KEY_SHARES }],
  ['init-with-recovery-keys', { output: RECOVERY_KEYS, seal: 'shamir' }],
  ['sent-to-balancer', { output: cutOff('vault.example.com') }],
  ['restore-while-sealed', { output: upload(503, 'Vault is sealed') }],
  [
    'not-a-snapshot',
    { output: upload(500, 'failed reading snapshot: archive/tar: invalid tar header') },
  ],
  [
    'not-a-snapshot',
    { output: upload(500, 'failed to decompress snapshot: gzip: invalid header') },
  ],
  [
    'not-a-snapshot',
    { output: upload(500, 'failed to read or write snapshot data: unexpected EOF') },
  ],
  ['no-force', { output: OTHER_KEYS, seal: 'shamir' }],
  ['temporary-shares', { ...NOW, output: WRONG_SHARE, seal: 'shamir' }],
  ['other-seal', { output: RECOVERY_KEYS }],
  ['other-seal', { output: OTHER_KEYS }],
  ['other-seal', { ...NOW, output: WRONG_SHARE }],
  [
    'other-seal',
    { ...NOW, output: SEALED, logged: 'core: raft snapshot restore failed to get stored keys' },
  ],
  ['unseal-without-seal-key', { output: unseal('failed to decrypt encrypted stored keys') }],
  ['temporary-token', { ...NOW, output: DENIED, commands: [`${TEMPORARY} ${LIST}`] }],
  ['temporary-token', { ...NOW, output: INVALID, commands: [`export ${TEMPORARY}`, LOGIN, LIST] }],
  ['temporary-token', { ...EARLIER, output: INVALID }],
  ['still-loading', { ...NOW, output: SEALED }],
  ['still-loading', { ...NOW, output: INVALID, commands: [`${TEMPORARY} vault status`, LOGIN] }],
  ['upload-refused', { commands: [CURL.replace('-X POST', '').replace('-d ', '-F a='), LOGIN] }],
  ['upload-refused', { output: INVALID, commands: [CURL, LOGIN] }],
  ['data-not-writable', { logged: 'open /opt/vault/data/node-id: permission denied' }],
  ['data-not-writable', { logged: 'open /opt/vault/data/vault.db: permission denied' }],
])('%s is the cause of %j, and changes no result', (id, failure) => {
  const { cause, result, reasons } = judgeFailure(failure)
  expect(cause?.known?.id).toBe(id)
  expect(cause?.known?.fix).not.toMatch(/RESTORE|After ,/)
  expect({ result, reasons }).toEqual({
    result: 'failed',
    reasons: judgeFailure({ ...failure, output: '', logged: '' }).reasons,
  })
})

test.each<[string, Failure]>([
  ['a missing file', { ...NOW, output: 'Error opening policy file: no such file' }],
  ['a policy that denies a request', { ...EARLIER, output: DENIED }],
  ['an invalid token without a restore', { output: INVALID, commands: [`${TEMPORARY} ${LIST}`] }],
  ['an unknown token just after the restore', { ...NOW, output: INVALID }],
  ['a node that stays sealed', { restoredAgoMs: 100, output: SEALED }],
  ['a wrong share without a restore', { output: WRONG_SHARE, seal: 'shamir' }],
  ['a node that ends the connection', { output: cutOff('vault-1.example.com') }],
  ['an error that the step has handled', { output: `${KEY_SHARES}\nError reading a.json: empty` }],
  ['a wrong name without a restore', { logged: OLD_NAME }],
  [
    'a wrong name of a listener',
    { ...NOW, logged: 'failed to get raft challenge: tls: unrecognized name' },
  ],
  ['a typo before the restart', { ...NOW, logged: OLD_NAME, commands: ['cat int.json'] }],
  ['a node with old data', { ...NOW, logged: 'cluster already has state' }],
  ['an upload that was accepted', { ...EARLIER, commands: [CURL, 'cat int.json'] }],
  ['an upload that fails itself', { commands: [CURL.replace(/\\\s+/, '')] }],
  ['a download', { commands: ['curl -o a.snap $VAULT_ADDR/v1/sys/storage/raft/snapshot', LIST] }],
  ['a built-in procedure', { output: KEY_SHARES, origin: 'built-in' }],
])('%s has no known cause', (_, failure) => {
  expect(judgeFailure(failure).cause?.known).toBeUndefined()
})

test.each([
  ['vault token revoke -accessor "$each"', 'harness-token-revoked'],
  ['vault status', undefined],
])('after "%s", a check whose token is refused has the cause %s', (executed, id) => {
  const record = readKeptRun('restore-without-restart')
  const saw = 'vault-1 returned 403 for GET sys/storage/raft/autopilot/state: invalid token'
  const events = record.events.flatMap((event): Event | readonly Event[] => {
    if (event.type === 'server-error') return []
    if (event.type === 'check' && event.outcome === 'missed') return { ...event, saw }
    return event.type === 'step' ? { ...event, executed } : event
  })
  expect(judgeRun({ ...record, events }).cause?.known?.id).toBe(id)
})
