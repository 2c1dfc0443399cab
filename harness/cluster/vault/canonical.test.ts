import { expect, test } from 'vitest'
import { canonicalPolicy, canonicalSetting } from './canonical.ts'

const rule = (path: string, ...capabilities: readonly string[]) =>
  `path "${path}" { capabilities = ${JSON.stringify(capabilities)} }\n`
const POLICY = rule('a/*', 'read', 'list') + rule('b', 'deny')

test.each([
  ['has comments and another layout', `# Shop\n${POLICY.replaceAll(' {', '\n{\n')}`, true],
  ['has another order', rule('b', 'deny') + rule('a/*', 'list', 'read'), true],
  ['repeats a path', rule('a/*', 'read') + rule('b', 'deny') + rule('a/*', 'list'), true],
  [
    'is JSON',
    '{"path": {"a/*": {"capabilities": ["read", "list"]}, "b": {"capabilities": ["deny"]}}}',
    true,
  ],
  ['has a further capability', POLICY + rule('a/*', 'update'), false],
  ['has a wider path', POLICY.replace('a/*', '*'), false],
  ['lacks a rule', rule('a/*', 'read', 'list'), false],
  ['swaps the paths', rule('b', 'read', 'list') + rule('a/*', 'deny'), false],
  ['denies a parameter', `${POLICY}path "b" { denied_parameters = { "x" = [] } }`, false],
  ['cannot be parsed', 'path {', false],
])('whether a policy that %s is the same', (_, text, isSame) => {
  expect(canonicalPolicy(text) === canonicalPolicy(POLICY)).toBe(isSame)
})

test.each([
  [{ token_policies: ['b', 'a'], policies: ['b', 'a'] }, { token_policies: ['a', 'b'] }],
  [{ policies: ['a'] }, { policies: ['a'] }],
  [{ creation_statements: ['b', 'a'] }, { creation_statements: ['b', 'a'] }],
])('the setting %j is compared as %j', (data, wanted) => {
  expect(canonicalSetting(data)).toEqual(wanted)
})
