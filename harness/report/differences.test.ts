import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { readKeptRun } from '../../tests/support/kept-run.ts'
import { writeRun } from '../../tests/support/write-run.ts'
import { KINDS } from '../cli/kinds.ts'
import { planReplacements } from '../drill/plan/replacements.ts'
import { Secret } from '../lib/secret.ts'
import { readUserConfig } from '../project/user-config.ts'
import { maskSubstitution, type Substitution } from '../runbook/substitutions.ts'
import { readRun } from './read-run.ts'
import { writeReport } from './report.ts'

const CONFIG = `api_addr = "https://10.0.0.1:8200"
storage "raft" { node_id = "<i>one</i>" }
listener "tcp" { address = "0.0.0.0:8200" }
telemetry { circonus_api_token = "planted-1" }`

const SUBSTITUTIONS: readonly Substitution[] = [
  { written: '<b>key</b>', executed: '$(drill-value key-share-1)' },
  { written: 'curl https://chat.example/on_call?a=1&b=2 |\n  tee *log*', executed: '' },
  { kind: 'variable', written: 'PASSWORD', executed: 'planted-2' },
  { kind: 'variable', written: 'VAULT_TOKEN', executed: `hvs.${'planted'.repeat(4)}` },
  { kind: 'failure', written: 'vault status', executed: '2' },
]

const out = mkdtempSync(join(tmpdir(), 'differences-'))
afterAll(() => rmSync(out, { recursive: true }))
let page = ''

// Each step has all substitutions, so the report must leave out repetitions.
beforeAll(async () => {
  const kept = readKeptRun('full-restore')
  const config = readUserConfig(CONFIG, 'vault.hcl')
  const replacements = planReplacements({ config }, { product: 'vault', version: '2.0.1' }, {})
  const substitutions = SUBSTITUTIONS.map((each) =>
    maskSubstitution(each, [new Secret('planted-2')]),
  )
  const events = kept.events.map((each) =>
    each.type === 'step' ? { ...each, substitutions } : each,
  )
  const record = { ...kept, plan: { ...kept.plan, replacements }, events }
  const run = await readRun(writeRun(out, [record]), KINDS)
  page = readFileSync(await writeReport(run), 'utf8')
})

const ENTITIES: Readonly<Record<string, string>> = { lt: '<', gt: '>', amp: '&', quot: '"' }

/** What a browser shows in each element with this tag. */
const shownIn = (page: string, tag: string): readonly string[] =>
  [...page.matchAll(new RegExp(`<${tag}>(.*?)</${tag}>`, 'gs'))].map(([, inside = '']) =>
    inside
      .replaceAll(/<[^>]*>/g, '')
      .replaceAll(/&(?:#(\d+)|(\w+));/g, (all, code, name) =>
        code ? String.fromCodePoint(Number(code)) : (ENTITIES[name] ?? all),
      ),
  )

describe('the report', () => {
  test.each([
    '<b>key</b> → $(drill-value key-share-1)',
    'curl https://chat.example/on_call?a=1&b=2 | ↵ tee *log* → (nothing)',
    "the procedure's shell starts with PASSWORD=[secret]",
    'vault status may exit with status 2 without failing its step',
  ])('lists the substitution %s', (line) => {
    expect(shownIn(page, 'li')).toContain(`Substitution: ${line}`)
  })

  test.each([
    'api_addr = "https://10.0.0.1:8200"',
    'node_id = "<i>one</i>"',
    'node_id = "<host>"',
    'circonus_api_token = …',
  ])('lists the replaced setting %s', (cell) => {
    expect(shownIn(page, 'td').join()).toContain(cell)
  })

  test('shows no secret', () => {
    expect(page).not.toContain('planted')
  })
})
