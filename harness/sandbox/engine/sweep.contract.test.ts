import { once } from 'node:events'
import { type AddressInfo, connect, createServer } from 'node:net'
import { expect, test } from 'vitest'
import { runShell } from '../../../tests/support/run-shell.ts'
import { inNewFolder } from '../../cluster/snapshot/unpack.ts'
import { Container } from './containers.ts'
import { connectEngine } from './engine.ts'
import { sweep } from './sweep.ts'

const REFUSAL =
  'HTTP/1.1 500 Internal Server Error\r\nConnection: close\r\n\r\nthe test refuses this removal'

test('an engine that removes no container changes no verdict, and the next run cleans up', async () => {
  const { docker } = await connectEngine()
  const refused = new Set<string>()
  // The real engine answers everything except the removal of a container that exists.
  await using relay = createServer({ allowHalfOpen: true }, (client) => {
    const engine = connect({ path: '/var/run/docker.sock', allowHalfOpen: true })
    client.on('data', async (bytes) => {
      const [, name] = /^DELETE \S*\/containers\/([\w-]+)/.exec(String(bytes)) ?? []
      if (name === undefined || !(await new Container(docker, name).state())) engine.write(bytes)
      else {
        refused.add(name)
        client.end(REFUSAL)
      }
    })
    client.on('end', () => engine.end()).on('error', () => engine.destroy())
    engine.on('error', () => client.destroy()).pipe(client)
  }).listen(0, '127.0.0.1')
  await once(relay, 'listening')
  const { port } = relay.address() as AddressInfo

  // The project has a vault.hcl, which a temporary container checks before the run.
  const { status, printed } = await inNewFolder((folder) =>
    runShell(
      `cp "$CHECKOUT"/fixtures/projects/image-volume/* .
      DOCKER_HOST=tcp://127.0.0.1:${port} node "$CHECKOUT/harness/cli.ts" run balancer-lost --offline`,
      folder,
    ),
  )
  await sweep(docker)
  expect(printed).toMatch(/were not removed.*the test refuses this removal.*PASSED balancer-lost/s)
  expect(status).toBe(0)
  const states = await Promise.all([...refused].map((name) => new Container(docker, name).state()))
  expect(new Set(states)).toEqual(new Set([undefined]))
})
