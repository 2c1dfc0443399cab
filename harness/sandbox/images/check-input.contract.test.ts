import { beforeAll, expect, test } from 'vitest'
import { readUserConfig } from '../../project/user-config.ts'
import { connectEngine, type Engine } from '../engine/engine.ts'
import { checkServerInput } from './check-input.ts'
import { type Image, resolveImages } from './images.ts'

let engine: Engine
let image: Image

beforeAll(async () => {
  engine = await connectEngine()
  const images = await resolveImages(engine, ['openbao'])
  image = images.openbao
})

const SERVER = `api_addr = "http://10.0.0.1:8300"
storage "raft" { path = "/opt/vault/data" performance_multiplier = 1 }
listener "tcp" { address = "0.0.0.0:8300" tls_disable = true }`
const ADDRESS = 'cluster_addr = "https://10.0.0.1:8301"'

test.for([
  [
    'a timeout that is no time',
    `${ADDRESS}\ndefault_lease_ttl = "24x"`,
    '',
    'unknown unit "x" in duration',
  ],
  [
    'a policy with a wrong word',
    ADDRESS,
    'path "a" { capabilities = ["raed"] }',
    'invalid capability "raed"',
  ],
  ['a file without cluster_addr', '', '', 'cluster address must be set'],
  ['nothing else', ADDRESS, 'path "a" { capabilities = ["read"] }', undefined],
])('a server refuses %s', async ([, setting, policy = '', says]) => {
  const config = readUserConfig(`${SERVER}\n${setting}`, 'vault.hcl')
  const input = { config, policies: { app: policy } }
  const refusal = await checkServerInput(engine, 'openbao', image, input)
  if (says === undefined) expect(refusal).toBeUndefined()
  else expect(refusal?.says).toContain(says)
})
