import { expect, test } from 'vitest'
import { deriveValues, secretsDeleted } from './deletion.ts'
import { kill } from './processes.ts'

test.each([
  ['/tenants/acme', 'with its mount'],
  ['secret/', 'with its mount'],
  ['secret//acme', 'with its mount'],
  ['secret/tenants/*', 'with its mount'],
  ['secret/data/tenants', 'leave out data/'],
  ['secret/vault-drill', 'the drill keeps its own test data there'],
  ['secret/vault-drill/journal', 'the drill keeps its own test data there'],
])('the path %s is refused', (path, hint) => {
  expect(() => secretsDeleted(path)).toThrow(hint)
})

test.each([
  ['recover-secrets', ['secret/database'], { under: 'database/' }],
  ['recover-secrets', ['secret/a', 'secret/b/c/'], { under: 'b/c/' }],
  ['recover-secrets', [], {}],
  ['restore-in-place', ['secret/a'], {}],
])('%s after the deletion of %j gets %j', (procedure, paths, values) => {
  expect(deriveValues(procedure, [...paths.map(secretsDeleted), kill('leader')])).toEqual(values)
})
