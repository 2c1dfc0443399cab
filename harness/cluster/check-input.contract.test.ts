import { beforeAll, expect, test } from 'vitest'
import { connectEngine, type Engine } from '../docker/engine.ts'
import { type Image, resolveImages } from '../images/images.ts'
import { adaptConfig } from '../vault/user-config.ts'
import { checkServerInput } from './check-input.ts'

let engine: Engine
let image: Image

beforeAll(async () => {
  engine = await connectEngine()
  const images = await resolveImages(engine, ['openbao'])
  image = images.openbao
})

test.for([
  ['a timeout that is no time', 'default_lease_ttl = "24x"', '', 'unknown unit "x" in duration'],
  [
    'a policy with a wrong word',
    'ui = true',
    'path "a" { capabilities = ["raed"] }',
    'invalid capability "raed"',
  ],
  ['nothing else', 'default_lease_ttl = "24h"', 'path "a" { capabilities = ["read"] }', undefined],
])('a server refuses %s', async ([, setting, policy = '', says]) => {
  const { config } = adaptConfig(`storage "raft" {}\n${setting}`)
  const input = { config, policies: { app: policy } }
  const refusal = await checkServerInput(engine, 'openbao', image, input)
  if (says === undefined) expect(refusal).toBeUndefined()
  else expect(refusal?.says).toContain(says)
})
