import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { callDrill } from '../../tests/support/call-drill.ts'
import { CHECKOUT } from '../../tests/support/checkout.ts'
import { readCatalogue } from '../drill/plan/catalogue.ts'
import { loadProject } from '../project/project.ts'

const list = async (...args: readonly string[]) => (await callDrill(['list', ...args])).stdout

test.each([[[]], [['--faults']]])('list %j fits 100 columns', async (args) => {
  const lines = (await list(...args)).split('\n')
  expect(lines.length).toBeGreaterThan(20)
  expect(lines.filter(({ length }) => length > 100)).toEqual([])
})

test('each applicable scenario is listed with its topic, on about one screen', async () => {
  const { scenarios } = await readCatalogue([], loadProject(CHECKOUT))
  const text = await list()
  expect(text).not.toMatch(/^Other /m)
  expect(text.split('\n').length).toBeLessThan(36)
  const words = text.split(/[\s:(]+/)
  const [, hidden] = /Hidden: (\d+)/.exec(text) ?? []
  const missing = [...scenarios.keys()].filter((name) => !words.includes(name.split(':')[0] ?? ''))
  expect(missing).toContain('pod-deleted')
  expect(missing.length).toBeLessThanOrEqual(Number(hidden))
})

test('a text narrows the list', async () => {
  const text = await list('full-restore')
  expect(text).toMatch(/^ {2}full-restore +\d+ (s|min) {2}\w/m)
  expect(text).not.toContain('leader-crash')
})

test('what a target cannot run is listed with the missing capability', async () => {
  expect(await list('balancer-lost', '--on', 'kubernetes')).toContain(
    'Kubernetes lacks: balancer (',
  )
  expect(await list('balancer-lost')).not.toMatch(/not applicable/i)
})

test("what the project's seal rules out is listed with the reason", async () => {
  const folder = mkdtempSync(join(tmpdir(), 'list-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const project = 'server: { seal: shamir }\nobjectives: { rto: 1h, rpo: 1h }'
  writeFileSync(join(folder, 'vault-drill.yaml'), project)
  expect(await list('kms-outage', '--project', folder)).toContain('not applicable: it needs KMS')
})

test('a suite lists its scenarios, and only names those that are not applicable', async () => {
  const text = await list('nightly')
  expect(text).toMatch(/^ {2}bad-day +\d+ min {2}A bad day/m)
  expect(text).toMatch(/^Not applicable here: .*pod-deleted/m)
})
