import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { callDrill } from '../../tests/support/call-drill.ts'

const list = async (...args: readonly string[]) => (await callDrill(['list', ...args])).stdout
const rowsOf = async (...args: readonly string[]): Promise<readonly Record<string, unknown>[]> =>
  JSON.parse(await list(...args, '--json'))

test.each([[[]], [['--faults']]])('list %j fits 100 columns', async (args) => {
  const lines = (await list(...args)).split('\n')
  expect(lines.length).toBeGreaterThan(30)
  expect(lines.filter(({ length }) => length > 100)).toEqual([])
})

test('each scenario is listed below a heading for its topic', async () => {
  const [rows, text] = [await rowsOf(), await list()]
  expect(rows.filter(({ group }) => group === 'Other')).toEqual([])
  for (const { name } of rows) expect(text).toContain(`\n  ${name} `)
})

test('a text and a suite narrow the list together', async () => {
  const names = (await rowsOf('restore', '--suite', 'smoke')).map(({ name }) => name)
  expect(names).toEqual(['full-restore'])
  expect(await list('full-restore')).toMatch(/^ {2}full-restore +\d+ (s|min) {2}\w/m)
})

test('what a target cannot run is listed with the missing capability', async () => {
  expect(await list('balancer-lost', '--on', 'kubernetes')).toContain(
    'Kubernetes lacks: balancer (',
  )
  expect(await list('balancer-lost')).not.toContain('Not applicable')
})

test("what the project's seal rules out is listed with the reason", async () => {
  const folder = mkdtempSync(join(tmpdir(), 'list-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const project = 'server: { seal: shamir }\nobjectives: { rto: 1h, rpo: 1h }'
  writeFileSync(join(folder, 'vault-drill.yaml'), project)
  expect(await list('kms-outage', '--project', folder)).toContain('Not applicable: needs KMS')
})
