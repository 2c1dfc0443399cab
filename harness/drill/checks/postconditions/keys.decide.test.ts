import { testDecision } from '../../../../tests/support/test-decision.ts'
import { Secret } from '../../../lib/secret.ts'
import { NotYet } from '../../../lib/until.ts'
import { Unchecked } from '../check.ts'
import * as decide from './keys.decide.ts'

testDecision(decide.barrierKeyNew, [
  ['the term has risen', [1, 2], 'key 2 has replaced key 1'],
  ['the term is the same', [2, 2], new Error('new data is still encrypted with key 2')],
  ['the term has fallen', [2, 1], new Error('new data is still encrypted with key 1')],
])

const [hex, base64] = ['0f'.repeat(33), 'Az9+'.repeat(11)]
const parseShares = (text: string) => decide.parseShares(text).map((share) => share.reveal())

testDecision(parseShares, [
  ['JSON has both encodings', [JSON.stringify([hex, base64])], [hex, base64]],
  ['the text is one share', [base64], [base64]],
  ['the values are too long', [`${hex}0 ${base64}A`], []],
  ['the values are too short', [`${hex.slice(1)} ${base64.slice(1)}`], []],
])

const [first, second] = [[new Secret('first')], [new Secret('second')]]
const accepting =
  (...valid: decide.Shares[]) =>
  async (shares: decide.Shares) =>
    valid.includes(shares)
const findValidShares = async (...valid: decide.Shares[]) =>
  (await decide.findValidShares(second, first, accepting(...valid)))[0]?.reveal()

testDecision(findValidShares, [
  ['the stored ones are valid', [first, second], 'second'],
  ['only the first ones are valid', [first], 'first'],
  ['none are valid', [], new Error('an earlier rotation has not stored its shares')],
])

const before = { stored: first, old: first }
const after = (stored: decide.Shares, ...valid: decide.Shares[]) => ({
  accepts: accepting(...valid),
  readStored: async () => stored,
})
const noneToTry = new Unchecked(
  'the old shares are refused, but vault-recovery-keys in Secrets Manager has no new ones to try',
)
const refused = new Error('the new shares in vault-recovery-keys are refused')

testDecision(decide.sharesRotated, [
  [
    'only the new ones are valid',
    [before, after(second, second)],
    'refused; the new ones generate a root token',
  ],
  [
    'the old ones are valid',
    [before, after(second, first, second)],
    new Error('the old shares still generate a root token'),
  ],
  ['the new ones were not stored', [before, after([new Secret('first')], second)], noneToTry],
  ['none were ever stored', [{ ...before, stored: [] }, after([], second)], noneToTry],
  ['wrong ones were stored', [before, after(second)], refused],
  ['the stored ones were erased', [before, after([], second)], refused],
])

const seal = { type: 'awskms', shares: 5, threshold: 3, keyIds: ['k1'] }

testDecision(decide.parseSealKeys, [
  ['the snapshot is valid', [200, { seal }], ['k1']],
  ['it has no seal', [200, {}], []],
  ['the request failed', [503, { seal }], new NotYet('the leader returned 503 for a snapshot')],
  ['it is invalid', [200, { seal, problem: 'text' }], new NotYet('the leader returned text')],
])

testDecision(decide.sealKeysReplaced, [
  ['the key is new', [['k1'], ['k2']], undefined],
  ['there is no key', [['k1'], []], new Error('the seal has no KMS key')],
  [
    'an old key is left',
    [['k1'], ['k2', 'k1']],
    new Error('the root key is still encrypted with k1'),
  ],
])

const SEAL_KEYS = ['arn:aws:kms:us-east-1:1:key/mrk-new']

testDecision(decide.aliasFollows, [
  ['it points to a replica of the key', [SEAL_KEYS, 'us-west-2', 'mrk-new'], undefined],
  [
    'it points to the old key',
    [SEAL_KEYS, 'us-west-2', 'mrk-old'],
    new Error('the alias in us-west-2 points to mrk-old, so a failover would seal with that key'),
  ],
])

testDecision(decide.kmsKeyEnabled, [
  ['it is enabled', ['alias/a', 'Enabled'], 'alias/a'],
  ['it is disabled', ['alias/a', 'Disabled'], new Error('the key is in the state Disabled')],
  [
    'it is being deleted',
    ['alias/a', 'PendingDeletion'],
    new Error('the key is in the state PendingDeletion'),
  ],
])

const finished = '[INFO]  core: root generation finished: nonce=1\n'
const notLogged = new Error('no server has logged a completed root token generation')

testDecision(decide.rootTokenGenerated, [
  ['the first one is logged', ['', finished], 'the leader has logged it'],
  ['another one is logged', [finished, finished.repeat(2)], 'the leader has logged it'],
  ['only an earlier one is logged', [finished, finished], notLogged],
  ['one was only begun', ['', '[INFO]  core: root generation initialized'], notLogged],
  ['a JSON log has none', ['', '{"@level":"info"}'], notLogged],
  [
    'the log level hides it',
    ['', '[WARN]  core'],
    new Unchecked('the check needs log_level "info"'),
  ],
])

testDecision(decide.sealTokensAccepted, [
  ['all are accepted', [['a', 'b'], async () => true], 'a, b'],
  [
    'the last is refused',
    [['a', 'b'], async (node) => node === 'a'],
    new Error('the unsealing server refuses the token of b'),
  ],
])
