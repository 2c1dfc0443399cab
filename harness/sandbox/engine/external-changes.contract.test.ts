import { setTimeout as sleep } from 'node:timers/promises'
import Dockerode from 'dockerode'
import { afterAll, beforeEach, expect, onTestFinished, test } from 'vitest'
import { NotYet, until } from '../../lib/until.ts'
import { resolveImages } from '../images/images.ts'
import { Container, createContainer } from './containers.ts'
import { connectEngine } from './engine.ts'
import { watchExternalChanges } from './external-changes.ts'
import { buildRunLabels, removeRun } from './sweep.ts'

const run = `changes-test-${process.pid}`
const { docker } = await connectEngine()
const { base } = await resolveImages(await connectEngine(), ['base'])
await docker.createNetwork({ Name: `drill-${run}`, Labels: { ...buildRunLabels(run) } })
const node = await createContainer(docker, {
  name: `drill-${run}-vault-1`,
  image: base,
  entrypoint: ['bash', '-c', 'trap exit TERM; while sleep 0.1; do :; done'],
  labels: buildRunLabels(run),
  network: { name: `drill-${run}` },
})
afterAll(() => removeRun(docker, run))

let told: string[] = []
const endWatch = await watchExternalChanges(docker, run, (act) => told.push(act))
afterAll(() => endWatch())
beforeEach(async () => {
  await node.start()
  await sleep(200)
  told = []
})

/** The same container through a second client, whose requests count as external. */
const others = new Container(new Dockerode(), node.name)
/** Kills the process without Docker, as the OOM killer does. */
const killByKernel = async () => process.kill((await node.state())?.pid ?? 0, 'SIGKILL')

const untilTold = (act: string): Promise<void> =>
  until(
    act,
    () => {
      if (!told.some((each) => each.includes(act))) throw new NotYet(told.join(', '))
    },
    { withinMs: 10_000 },
  )

test.for<[string, () => Promise<unknown>]>([
  ['killed vault-1', killByKernel],
  ['sent a signal to vault-1', () => others.kill('SIGKILL')],
  [
    'ran a command in vault-1: rm -rf /data',
    () => others.exec(['rm', '-rf', '/data'], { withinMs: 10_000 }),
  ],
  ['copied files into vault-1', () => others.put([{ path: '/etc/vault.hcl', content: '' }])],
  ['paused vault-1', () => others.pause().then(() => node.unpause())],
  [
    'disconnected vault-1 from the network',
    () => docker.getNetwork(`drill-${run}`).disconnect({ Container: node.name }),
  ],
])('another process %s', async ([act, doIt]) => {
  await doIt()
  await untilTold(act)
})

test.for<[string, string, () => Promise<void>, () => Promise<unknown>]>([
  ['a restart', 'killed vault-1', () => node.restart(), killByKernel],
  ['a reload', 'killed vault-1', () => node.kill('SIGHUP'), killByKernel],
  ['a restart', 'sent a signal to vault-1', () => node.restart(), () => others.kill('SIGKILL')],
])('after %s by this process, another process %s', async ([, act, before, doIt]) => {
  await before()
  await doIt()
  await untilTold(act)
})

test('a health check of an image is not an external change', async () => {
  const name = `drill-${run}`
  await node.raw.commit({ repo: name, changes: 'HEALTHCHECK --interval=1s CMD true' })
  onTestFinished(() => docker.getImage(name).remove())
  await using checked = await createContainer(docker, {
    name: `${name}-checked`,
    image: { reference: name, entrypoint: ['sleep', '60'] },
    labels: buildRunLabels(run),
    network: { name },
  })
  await checked.start()
  told = []
  await sleep(2000)
  expect(told).toEqual([])
})

test('a signal by this process during its own slow stop is not an external change', async () => {
  await using hung = await createContainer(docker, {
    name: `drill-${run}-hung`,
    image: base,
    entrypoint: ['bash', '-c', 'trap "" TERM USR2; while sleep 0.1; do :; done'],
    labels: buildRunLabels(run),
    network: { name: `drill-${run}` },
  })
  await hung.start()
  await sleep(1000)
  const stopped = hung.stop(13) // longer than the time for which a request explains an event
  await sleep(1000)
  await hung.kill('SIGUSR2')
  await stopped
  await sleep(1000)
  expect((await hung.raw.inspect()).State.ExitCode).toBe(137)
  expect(told).toEqual([])
})

test('changes by this process are not reported', async () => {
  await node.restart()
  await node.script('true')
  await node.put([{ path: '/etc/vault.hcl', content: '' }])
  await node.pause()
  await node.unpause()
  await node.kill('SIGKILL')
  await node.start()
  await node.stop(1)
  await node.remove()
  await sleep(1000) // an event that comes too late would be missed
  expect(told).toEqual([])
})
