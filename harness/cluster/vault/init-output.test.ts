import { expect, test } from 'vitest'
import { extractKeys, extractRootTokens, parseSecretList } from './init-output.ts'

/** Two shares of a key. */
const KEYS = [1, 2].map((byte) => Buffer.alloc(33, byte).toString('base64'))
const HEX = [1, 2].map((byte) => Buffer.alloc(33, byte).toString('hex'))
const [a, b] = KEYS
const lists = { unseal_keys_b64: [], unseal_shares: 1, recovery_keys_b64: KEYS }

test.each([
  ['text of Shamir', `Unseal Key 1: ${a}\nUnseal Key 2: ${b}\n\nInitial Root Token: hvs.x\n`],
  [
    'text of another seal',
    `Recovery Key 1: ${a}\nRecovery Key 2: ${b}\n\nInitial Root Token: hvs.x`,
  ],
  ['JSON', JSON.stringify({ ...lists, root_token: 'hvs.x' }, null, 2)],
  ['JSON of the API', JSON.stringify({ keys: HEX, keys_base64: KEYS, root_token: 'hvs.x' })],
  ['YAML', `root_token: hvs.x\nunseal_keys_b64:\n- ${a}\n- ${b}\nunseal_keys_hex:\n- ${HEX[0]}\n`],
  ['variables', `export UNSEAL_KEY_1="${a}"\nUNSEAL_KEY_2=${b}\nVAULT_TOKEN=hvs.x`],
  ['single quotes', `UNSEAL_KEY_1='${a}'\nUNSEAL_KEY_2='${b}'\nVAULT_TOKEN='hvs.x'`],
])('keys and root token are found in %s', (_, printed) => {
  expect(extractKeys(printed).map((key) => key.reveal())).toEqual(KEYS)
  expect(extractRootTokens(printed).map((token) => token.reveal())).toEqual(['hvs.x'])
})

test('keys are found in hex, and without being shared', () => {
  const keys = [...HEX, Buffer.alloc(32, 3).toString('hex')]
  expect(extractKeys(keys.join('\n')).map((key) => key.reveal())).toEqual(keys)
  expect(extractKeys(Buffer.alloc(32, 3).toString('base64'))).toHaveLength(1)
})

test('other secrets are found in a list of JSON', () => {
  expect(parseSecretList('["a+/=", "b"]').map((key) => key.reveal())).toEqual(['a+/=', 'b'])
})
