/** The matrix of docs/platforms.md: the packed file, as an ordinary user, on each engine. */

import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { STACK_IMAGES } from '../harness/drill/clusters.ts'
import { connectEngine } from '../harness/sandbox/engine/engine.ts'
import { removeRun } from '../harness/sandbox/engine/sweep.ts'
import { startUserMachine } from './support/user-machine.ts'

const run = `user-machine-${process.pid}`
let machine: Awaited<ReturnType<typeof startUserMachine>>

beforeAll(async () => {
  machine = await startUserMachine(run)
})
afterAll(async () => removeRun((await connectEngine()).docker, run))

const DEAD_PROXY = {
  HTTP_PROXY: 'http://127.0.0.1:9',
  HTTPS_PROXY: 'http://127.0.0.1:9',
  NODE_USE_ENV_PROXY: '1',
}

describe.for([
  ['Docker', { DOCKER_HOST: 'unix:///var/run/docker.sock', ...DEAD_PROXY }],
  ['Docker behind TCP', { DOCKER_HOST: 'tcp://127.0.0.1:2375' }],
  ['rootless Docker', { DOCKER_HOST: 'unix:///run/user/1000/docker.sock' }],
  ['rootless Podman', { DOCKER_HOST: 'unix:///run/user/1000/podman.sock' }],
] as const)('on %s', ([name, env]) => {
  beforeAll(() => machine.loadImages(env.DOCKER_HOST, ['vault', ...STACK_IMAGES]))

  test.for([
    ['doctor', 'vault-drill doctor', 'ok   remove containers'],
    ['a failover', 'vault-drill run leader-crash --offline', 'PASSED leader-crash'],
    ['a restore', 'vault-drill run full-restore --offline', 'PASSED full-restore'],
    [
      'a snapshot test',
      'vault-drill snapshot test backup.snap --offline --shares-fd 0 < keys',
      'PASSED backup.snap',
    ],
    ['the library', 'node library.js', 'another node leads'],
  ] as const)('%s passes, and leaves nothing', async ([, command, says]) => {
    expect(await machine.asUser(command, env)).toContain(says)
    const list =
      'for of in "ps -a" "volume ls" "network ls"; do docker $of -qf label=vault-drill.run; done'
    expect(await machine.asUser(list, env)).toBe('')
  })

  // This machine delegates no cgroup to its user.
  if (name.startsWith('rootless')) {
    test('a memory limit is refused before the run', async () => {
      await expect(machine.asUser('vault-drill run out-of-memory --offline', env)).rejects.toThrow(
        /ended with 64.*needs a container engine that can limit/s,
      )
    })
  }
})
