import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import Dockerode from 'dockerode'
import { expect, onTestFinished, test } from 'vitest'
import { NotYet, until } from '../../lib/until.ts'
import { watchExternalChanges } from './external-changes.ts'
import { RUN } from './sweep.ts'

const about = (node: string) => ({
  ID: node,
  Attributes: { [RUN]: 'a', name: `drill-a-${node}`, exitCode: '0' },
})
const network = { ID: 'a', Attributes: { name: 'drill-a', container: 'vault-1' } }

/** What Docker 23 and newer report when vault-1 ends. The last event ends the test. */
const EVENTS = [
  { Type: 'network', Action: 'disconnect', Actor: network },
  { Type: 'container', Action: 'die', Actor: about('vault-1') },
  { Type: 'container', Action: 'pause', Actor: about('vault-2') },
].map((event) => `${JSON.stringify(event)}\n`)

test.for<[string, object, string[]]>([
  ['a container that exits is not an external disconnect', { 'drill-a': {} }, []],
  ['another process has disconnected one that left', {}, ['disconnected vault-1 from the network']],
])('%s', async ([, Networks, acts]) => {
  const reported = await watchUntilPause(EVENTS, Networks)
  expect(reported).toEqual([...acts, 'paused vault-2'].map((act) => `another process ${act}`))
})

test.for<[string, readonly string[], readonly string[]]>([
  ['an OOM kill under a limit is not external', ['update', 'oom'], ['changed the limits of']],
  ['an OOM kill without a limit is external', ['oom'], ['killed']],
  ['a late end is of an earlier signal', ['9', '15'], ['sent a signal to', 'sent a signal to']],
])('%s', async ([, actions, acts]) => {
  const { ID, Attributes } = about('vault-1')
  const events = [...actions, 'die', 'pause'].map((each) => {
    const Actor = { ID, Attributes: { ...Attributes, exitCode: '137', signal: each } }
    return `${JSON.stringify({ Type: 'container', Action: Number(each) ? 'kill' : each, Actor })}\n`
  })
  expect(await watchUntilPause(events)).toEqual(
    [...acts, 'paused'].map((act) => `another process ${act} vault-1`),
  )
})

/** Returns the changes that are reported for these events. The last event must be a pause. */
async function watchUntilPause(events: readonly string[], Networks = {}) {
  const server = createServer(({ url = '' }, response) => {
    if (url.startsWith('/events')) response.write(events.join(''))
    else response.end(JSON.stringify({ Name: '/drill-a-vault-1', NetworkSettings: { Networks } }))
  })
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  onTestFinished(() => server.close().closeAllConnections())
  const { port } = server.address() as AddressInfo
  const reported: string[] = []
  const docker = new Dockerode({ protocol: 'http', host: '127.0.0.1', port })
  const endWatch = await watchExternalChanges(docker, 'a', (act) => reported.push(act))
  const check = () => {
    if (!reported.some((act) => act.includes('paused'))) throw new NotYet(reported.join(', '))
  }
  await until('the last event is reported', check, { withinMs: 10_000 })
  endWatch()
  return reported
}
