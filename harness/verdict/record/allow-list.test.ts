import { hash } from 'node:crypto'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import type { z } from 'zod'
import { request, step } from '../../../tests/records/small-run.ts'
import { CANARY } from '../../../tests/support/canary.ts'
import { readKeptRun } from '../../../tests/support/kept-run.ts'
import { record } from '../../../tests/support/record-body.ts'
import { formatVaultErrors } from '../../backup/requests.ts'
import { parseSetupFailures } from '../../backup/server-log.ts'
import { KINDS } from '../../cli/kinds.ts'
import { detectFileKind } from '../../cluster/snapshot/file-kinds.ts'
import { VaultError } from '../../cluster/vault/api.ts'
import { DRILL } from '../../drill/kind.ts'
import { CommandFailed } from '../../lib/command.ts'
import { markForeign } from '../../lib/foreign-text.ts'
import { HttpClient } from '../../lib/http.ts'
import { WaitTimeoutError } from '../../lib/until.ts'
import type { RunKind } from '../../report/run-kind.ts'
import { Recorder } from '../../runner/recorder.ts'
import { WATCH } from '../../watch/kind.ts'
import type { WatchPlan } from '../../watch/record/plan.ts'
import { filterEvent, filterOperation, filterPlan, saveLog } from './allow-list.ts'
import type { AnyPlan } from './plan.ts'
import { CommonEvent, type Event, Operation, type Substitution } from './record.ts'
import { RunHeader } from './run-header.ts'

const SNAPSHOT_PLAN = readKeptRun<AnyPlan>('made-snapshot-test').plan
const WATCH_PLAN = readKeptRun<WatchPlan>('watch-failover').plan

const REFUSAL = new VaultError('kv-a', 'GET', 'apps/a', 500, { errors: [`bad ${CANARY}`] })

describe('the record of a snapshot test', () => {
  const plan = SNAPSHOT_PLAN

  test.for<[string, Error]>([
    ["a server's error", REFUSAL],
    ['a wrapped error', new WaitTimeoutError('a leader', 1, REFUSAL)],
    ["a probe's error", new Error(formatVaultErrors(REFUSAL))],
    ["a program's output", new CommandFailed('ssh', [], 'exit 1', CANARY)],
    ["a program's last line", new Error(new CommandFailed('ssh', [], 'exit 1', CANARY).reason)],
    [
      'a line of a log',
      new Error(parseSetupFailures(`post-unseal setup failed: error="${CANARY}"`)[0]),
    ],
    ['the start of a file', new Error(detectFileKind(Buffer.from(CANARY), 'a.snap').is)],
    ['the data in an error of the runtime', new SyntaxError(`"${CANARY}" is not valid JSON`)],
    ['a text that imitates the end of a quotation', new Error(markForeign(`\u2069${CANARY}`))],
    ['a quotation without its end', new Error(markForeign(CANARY).slice(0, -1))],
    ['a quotation without its start', new Error(markForeign(CANARY).slice(1))],
  ])('omits %s, which the terminal shows', async ([, error]) => {
    const { leaks, shown } = await record(plan, () => Promise.reject(error))
    expect(shown).toContain(CANARY)
    expect(leaks).toEqual([])
  })

  test('has no server log', async () => {
    const { leaks } = await record(plan, (_, folder) => saveLog(folder, 'kv-a', CANARY))
    expect(leaks).toEqual([])
  })

  test('keeps the reason for a stop', async () => {
    const reason = new Error('stopped by SIGTERM')
    const { verdict } = await record(plan, (_, __, stop) => stop.abort(reason))
    expect(verdict.because).toMatch(/stopped by SIGTERM/i)
  })
})

test.for([
  [
    200,
    { data: { data: { value: CANARY }, metadata: { version: 1 } } },
    '"value":"[not recorded]"',
  ],
  [
    429,
    { errors: [`${CANARY}: rate limit quota exceeded`] },
    '"error":"rate limit quota exceeded"',
  ],
] as const)(
  'the history of a watch has no data of a response with %i',
  async ([status, body, kept]) => {
    await using server = createServer((_, response) =>
      response.writeHead(status).end(JSON.stringify(body)),
    )
    await once(server.listen(0, '127.0.0.1'), 'listening')
    const http = new HttpClient({ host: '127.0.0.1', port: (server.address() as AddressInfo).port })
    const { leaks, folder } = await record(WATCH_PLAN, async ({ clock }, folder) => {
      const recorder = new Recorder(folder, clock, { path: '', token: () => 'a' })
      await recorder.send(
        http,
        { client: 'a', lane: 'read', f: 'read', key: 'a', via: 'balancer', due: 0 },
        60_000,
      )
      recorder.close()
      http.close()
    })
    expect(leaks).toEqual([])
    expect(readFileSync(join(folder, 'history.jsonl'), 'utf8')).toContain(kept)
  },
)

test('a field without a rule is not recorded', () => {
  const event = { type: 'wait', at: 1, from: 0, to: 1 } as const
  expect(filterEvent({ ...event, ...{ added: CANARY } }, true)).toEqual(event)
})

test.for([
  ['fact', 'ours [not recorded]'],
  ['postcondition', 'ours [not recorded]'],
  ['repair', 'ours [not recorded]'],
  ['side-effects', '[not recorded]'],
  ['after-restore', '[not recorded]'],
] as const)('a restricted check of the kind %s has seen "%s"', ([kind, saw]) => {
  const check = { type: 'check', at: 1, kind, title: 'a', outcome: 'missed' } as const
  const texts = { saw: `ours ${markForeign(CANARY)}`, detail: CANARY }
  expect(filterEvent({ ...check, ...texts }, true)).toEqual({ ...check, saw })
})

/** Returns a value with every field of a schema. Each text has a part of ours, and a quotation. */
function fill(schema: z.core.$ZodType): unknown {
  const { def } = (schema as z.core.$ZodTypes)._zod
  if ('innerType' in def) return fill(def.innerType)
  switch (def.type) {
    case 'object':
      return Object.fromEntries(Object.entries(def.shape).map(([key, each]) => [key, fill(each)]))
    case 'union':
      return Object.assign({}, ...def.options.map(fill))
    case 'array':
      return [fill(def.element)]
    case 'record':
      return { name: fill(def.valueType) }
    case 'literal':
      return def.values[0]
    case 'enum':
      return Object.values(def.entries).at(-1)
    case 'string':
      return `ours ${markForeign('theirs')}`
    case 'number':
      return 1
    default:
      return undefined
  }
}

/** Lists each text of a value with its path. A text that has only lost its quotation is just named. */
function listTexts(value: unknown, path: string): readonly string[] {
  if (value === 'ours [not recorded]') return [path]
  if (typeof value === 'string') return [`${path} = ${value}`]
  return Object.entries(value ?? {}).flatMap(([key, each]) => listTexts(each, `${path}.${key}`))
}

test('a restricted record holds these texts, and no other', () => {
  const listEventTexts = (schemas: readonly z.ZodType[] = [], kind?: RunKind) =>
    schemas
      .map((schema) => fill(schema) as Event)
      .flatMap((event) => listTexts(filterEvent(event, true, kind), event.type))
  const texts = [
    ...listEventTexts(CommonEvent.options),
    ...new Set(KINDS.flatMap((kind) => listEventTexts(kind.events?.schemas, kind))),
    ...KINDS.filter((kind) => kind !== DRILL).flatMap((kind) =>
      listTexts(filterPlan(fill(kind.schema) as AnyPlan, kind), kind.name),
    ),
    ...listTexts(
      filterOperation({ ...(fill(Operation) as Operation), f: 'read' }, true),
      'request',
    ),
  ]
  expect(texts.join('\n')).toMatchSnapshot()
})

test.for<[Substitution['kind'], string, readonly string[]]>([
  [undefined, 'b', ['[text 1 at start-nodes:7]', '[not recorded]']],
  [undefined, '', ['[text 1 at start-nodes:7]', '']],
  ['variable', 'b', ['a', '[not recorded]']],
  ['login', 'b', ['a', '[not recorded]']],
  ['failure', '2', ['[text 1 at start-nodes:7]', '2']],
])(
  'what remains of a substitution of the kind %s with "%s"',
  ([kind, given, [written, executed]]) => {
    const event = step(1, 2, { line: 7, substitutions: [{ kind, written: 'a', executed: given }] })
    expect(filterEvent(event, true)).toEqual({
      ...event,
      substitutions: [{ kind, written, executed }],
    })
  },
)

test.for([
  ['health', 'leader', true],
  ['read', null, true],
  ['read', `a, sha256 ${hash('sha256', 'a')}`, true],
  ['read', `b, sha256 ${hash('sha256', 'a')}`, false],
] as const)('whether a restricted history keeps what %s returns: %s', ([lane, value, isKept]) => {
  const operation = request(lane, 1, { value })
  expect(filterOperation(operation, true).value).toBe(isKept ? value : '[not recorded]')
  expect(filterOperation(operation, false)).toEqual(operation)
})

test('a restricted plan has no query of a URL', () => {
  const run = { ...(fill(RunHeader) as RunHeader), options: ['https://host/a?b=c why?'] }
  expect(filterPlan({ ...WATCH_PLAN, run }, WATCH).run.options).toEqual(['https://host/a why?'])
})
