import { expect, test } from 'vitest'
import { Secret } from '../lib/secret.ts'
import { findEndless } from './endless.ts'
import { Keyring } from './stubs/values.ts'
import { applySubstitutions } from './substitutions.ts'

test.each([
  ['a placeholder', 'login <root token>', { '<root token>': '$T' }, 'login $T', 1],
  ['each occurrence, and counts once', 'a; a', { a: '$&' }, '$&; $&', 1],
  ['the longer text', 'kv-a.acme kv-a', { 'kv-a': 'x', 'kv-a.acme': 'y' }, 'y x', 2],
  ['nothing in a replacement', 'a', { a: 'b', b: 'c' }, 'b', 1],
  ['no part of a word', 'kv-ab my-kv-a', { 'kv-a': 'x' }, 'kv-ab my-kv-a', 0],
  ['nothing that is not declared', 'BAO_ADDR=http://a', {}, 'BAO_ADDR=http://a', 0],
])('a substitution replaces %s', (_, written, declared, executed, length) => {
  expect(applySubstitutions(written, declared)).toMatchObject({ executed, applied: { length } })
})

const [A, B, C] = ['A', 'B', 'C'].map((letter) => letter.repeat(44))
const TABLE = `Unseal Key 1: ${A}\nUnseal Key 2: ${B}\n\nInitial Root Token: s.new\n`
const safe = { rootToken: new Secret('old'), keys: [new Secret('one'), new Secret('two')] }

test.each([
  ['root-token', TABLE, 'old'],
  ['key-share-2', TABLE, 'two'],
  ['key-share-3', TABLE, undefined],
  ['new-root-token', TABLE, 's.new'],
  ['new-root-token', '', undefined],
  ['new-key-share-2', TABLE, B],
  ['new-key-share-1', `${TABLE}Key 1: ${C}\n`, C],
  [
    'new-key-share-2',
    JSON.stringify({ unseal_keys_b64: [A, B], recovery_keys_b64: [] }, null, 2),
    B,
  ],
  ['new-key-share-1', `${'a'.repeat(64)}  backup.snap\n`, undefined],
])('drill-value %s after the output %j gives %s', (name, screen, value) => {
  expect(new Keyring(safe, () => screen).find(name)).toBe(value)
})

test('the key holders take turns', () => {
  const keyring = new Keyring(safe, () => '')
  expect([1, 2, 3].map(() => keyring.find('next-key-share'))).toEqual(['one', 'two', 'one'])
})

test.each([
  ['sudo journalctl -fu vault', true],
  ['ssh vault-1 tail -f /var/log/vault.log', true],
  ['kubectl port-forward vault-0 8200', true],
  ['kubectl port-forward vault-0 8200 &', false],
  ['timeout 5 tail -f log', false],
  ['tail -f log | grep -m1 ready', false],
  ['ping -c 1 vault-1', false],
])('whether "%s" never ends: %s', (block, isEndless) => {
  expect(findEndless(block) !== undefined).toBe(isEndless)
})
