import { notAsked, rejected, testDecision } from '../../../../tests/support/test-decision.ts'
import { VaultError } from '../../../cluster/vault/api.ts'
import { Unchecked } from '../check.ts'
import * as decide from './workloads.decide.ts'

const hourly = { namespace: 'ops', name: 'backup', schedule: '0 * * * *' }
const yearly = { ...hourly, schedule: '0 0 1 1 *' }
const lost = (state: string) =>
  new Error(`the CronJob ops/backup with the schedule "0 * * * *" ${state}`)

testDecision(decide.schedulesKept, [
  ['a CronJob has another name', [[hourly], [yearly, { ...hourly, name: 'snapshot' }]], undefined],
  ['none is left', [[hourly], []], lost('is gone')],
  ['only another one is left', [[hourly], [{ ...yearly, name: 'report' }]], lost('is gone')],
  ['its schedule has changed', [[hourly], [yearly]], lost('now has "0 0 1 1 *"')],
])

const account = { namespace: 'shop', name: 'web', mount: 'auth/k8s/' }
const alias = {
  mount_path: 'auth/k8s/',
  canonical_id: 'old',
  creation_time: '2026-01-01T00:00:00Z',
  metadata: { service_account_namespace: 'shop', service_account_name: 'web' },
}
const noSample = new Unchecked('there is no sample')
const denied = new VaultError('a', 'POST', 'auth/k8s/login', 403, {})
const oneEach = async ({ length }: readonly unknown[]) => length

testDecision(decide.podsLogIn, [
  ['all log in', [Promise.resolve([alias, alias]), oneEach], '2 logins succeeded'],
  [
    'there is no account',
    [rejected(noSample), oneEach],
    new Unchecked('no role names a ServiceAccount that exists'),
  ],
  ['all log in without a sample', [rejected(noSample), async () => 1], noSample],
  ['a login fails without a sample', [rejected(noSample), () => rejected(denied)], denied],
])

testDecision(decide.listLoginMounts, [
  ['the types differ', [{ 'k8s/': { type: 'kubernetes' }, 'ci/': { type: 'jwt' } }], ['auth/k8s/']],
])

testDecision(decide.listRealAliasIds, [
  ['one is synthetic', [{ a: { name: 'synthetic-1' }, b: { name: 'web' } }], ['b']],
  ['there is no list', [undefined], []],
])

const role = (namespaces: string[] | null, names: string[] | null) => ({
  bound_service_account_namespaces: namespaces,
  bound_service_account_names: names,
})

testDecision(decide.findExistingAccounts, [
  [
    'one of two names exists',
    [role(['a', 'b'], ['gone', 'web']), async ({ name }) => ({ web: 'uid' })[name]],
    [
      { namespace: 'a', name: 'web' },
      { namespace: 'b', name: 'web' },
    ],
  ],
  ['the role has no namespaces', [role(null, ['web']), notAsked], []],
  ['the role has no names', [role(['a'], null), notAsked], []],
])

const newer = { ...alias, canonical_id: 'new', creation_time: '2026-01-02T00:00:00Z' }
const ofOthers = [
  { ...alias, mount_path: 'auth/other/' },
  { ...alias, metadata: null },
  { ...alias, metadata: { ...alias.metadata, service_account_name: 'other' } },
  { ...alias, metadata: { ...alias.metadata, service_account_namespace: 'other' } },
]

testDecision(decide.entityKept, [
  ['it gets its first entity', [[newer, alias], account, Promise.resolve('old')], undefined],
  [
    'it gets a later one',
    [[alias, newer], account, Promise.resolve('new')],
    new Error('shop/web at auth/k8s/ gets a new entity'),
  ],
  ['it had none', [ofOthers, account, Promise.resolve('new')], undefined],
  [
    'the login is denied',
    [[], account, rejected(denied)],
    new Error('shop/web at auth/k8s/ cannot log in: 403', { cause: denied }),
  ],
  ['there is no response', [[], account, rejected(new Error('timeout'))], new Error('timeout')],
])
