import { expect, test } from 'vitest'
import { listUserRepositories } from './pod-images.ts'

test.each([
  ['{}', []],
  ['{ repository: hashicorp/vault-enterprise }', ['hashicorp/vault-enterprise']],
  ['{ repository: vault }', ['vault', 'library/vault']],
  ['{ repository: "registry.acme.internal:5000/platform/vault" }', ['platform/vault']],
  ['{ registry: acme.internal/quay, repository: acme/bao }', ['acme/bao', 'quay/acme/bao']],
])('the image %s is pulled as %j', (image, names) => {
  expect(listUserRepositories(`server: { image: ${image} }`)).toEqual(names)
})
