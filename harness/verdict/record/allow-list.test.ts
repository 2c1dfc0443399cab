import { spawn } from 'node:child_process'
import { hash } from 'node:crypto'
import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import type { z } from 'zod'
import { request, step } from '../../../tests/records/small-run.ts'
import {
  CANARY,
  CANARY_SETTINGS,
  findCanary,
  writeCanaryProcedure,
} from '../../../tests/support/canary.ts'
import { findKind } from '../../../tests/support/judge-run.ts'
import { readKeptRun } from '../../../tests/support/kept-run.ts'
import { HEADER, HOST } from '../../../tests/support/write-run.ts'
import { formatVaultErrors } from '../../backup/probes.ts'
import { parseSetupFailures } from '../../backup/server-log.ts'
import { KINDS } from '../../cli/kinds.ts'
import { detectFileKind } from '../../cluster/snapshot/file-kinds.ts'
import { VaultError } from '../../cluster/vault/api.ts'
import { DRILL } from '../../drill/kind.ts'
import type { Plan } from '../../drill/record/plan.ts'
import { RunFolder } from '../../drill/run-folder.ts'
import { recordTasks, type TaskRun } from '../../drill/runner.ts'
import { Recorder } from '../../drill/traffic/recorder.ts'
import { CommandFailed } from '../../lib/command.ts'
import { markForeign } from '../../lib/foreign-text.ts'
import { HttpClient } from '../../lib/http.ts'
import { WaitTimeoutError } from '../../lib/until.ts'
import { loadProject } from '../../project/project.ts'
import { readRun } from '../../report/read-run.ts'
import { writeReport } from '../../report/report.ts'
import type { RunKind } from '../../report/run-kind.ts'
import { Operator } from '../../runbook/operator.ts'
import { createContainerHost } from '../../runbook/procedure-host.ts'
import { Terminal } from '../../runbook/terminal.ts'
import { resolveRunbook } from '../../runbook/user-runbook.ts'
import { WATCH } from '../../watch/kind.ts'
import type { WatchPlan } from '../../watch/record/plan.ts'
import { filterEvent, filterOperation, filterPlan, saveLog } from './allow-list.ts'
import type { EventLog } from './event-log.ts'
import { type AnyPlan, DEFAULT_NAMES } from './plan.ts'
import { CommonEvent, type Event, Operation, type Substitution } from './record.ts'
import { RunHeader } from './run-header.ts'
import { findTokens } from './secrets.ts'

const SANDBOX: Plan = {
  ...readKeptRun('made-step-failed').plan,
  clients: { ...readKeptRun('made-step-failed').plan.clients, write: 0 },
}
const SNAPSHOT_PLAN = readKeptRun<AnyPlan>('made-snapshot-test').plan
const WATCH_PLAN = readKeptRun<WatchPlan>('watch-failover').plan

function newFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'allow-list-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  return folder
}

type Body = (events: EventLog, folder: string, stop: AbortController) => unknown

/** Writes all files of a run. `shown` is what the terminal gets. */
async function record(planned: AnyPlan | Plan, body: Body) {
  const kind = findKind(planned)
  const run = RunFolder.create(kind, newFolder(), 'run', HEADER, [planned])
  const [plan] = run.plans as [AnyPlan]
  const [folder, stop] = [run.begin(plan, HOST), new AbortController()]
  let shown = ''
  const setup = ({ events }: TaskRun) => body(events, folder, stop)
  const { verdict } = await recordTasks<unknown>([{ title: 'body', phase: 'body', setup }], {
    plan,
    kind,
    folder,
    signal: stop.signal,
    onEvent: (event) => {
      shown += JSON.stringify(event)
    },
  })
  run.end(plan, verdict)
  run.close([])
  await writeReport(await readRun(run.path, KINDS))
  return { path: run.path, folder, verdict, shown, leaks: await findCanary(run.path) }
}

/** Runs a procedure with the bash of this host. */
const runProcedure =
  (text: string, settings: object = CANARY_SETTINGS): Body =>
  (events) => {
    const cwd = newFolder()
    writeFileSync(join(cwd, 'check.md'), text)
    writeFileSync(join(cwd, 'data'), `${CANARY}-data`)
    writeFileSync(
      join(cwd, 'vault-drill.yaml'),
      JSON.stringify({ objectives: { rto: '1h', rpo: '1h' }, runbook: settings }),
    )
    // A procedure starts in `~/runbook`, where an operator's host has the project's files.
    const env = { ...process.env, HOME: newFolder() }
    symlinkSync(cwd, join(env.HOME, 'runbook'))
    const host = {
      ...createContainerHost(() => expect.unreachable(), { secrets: [] }),
      beginProcedure: async () => undefined,
      openTerminal: () =>
        Terminal.open(async ([program = '', ...args]) => {
          const child = spawn(program, args, { detached: true, env })
          return { stream: child.stdin, output: child.stdout.setEncoding('utf8') }
        }),
    }
    const runbook = resolveRunbook(loadProject(join(cwd, 'vault-drill.yaml')))
    return new Operator(host, events).run(join(cwd, 'check.md'), { runbook })
  }

const REFUSAL = new VaultError('kv-a', 'GET', 'apps/a', 500, { errors: [`bad ${CANARY}`] })

describe('the record of a snapshot test', () => {
  const plan = SNAPSHOT_PLAN

  test('has no text, variable or output of a procedure', async () => {
    const { leaks, shown, verdict } = await record(
      plan,
      runProcedure(writeCanaryProcedure('cat data')),
    )
    expect(shown).toContain(`${CANARY}-data`)
    expect(leaks).toEqual([])
    expect(verdict.caveats.filter(({ code }) => code === 'substitution')).toHaveLength(3)
  })

  test('names a failed step by its file, line and exit status', async () => {
    const procedure = writeCanaryProcedure(`cat data; test -e ${CANARY}`)
    const { leaks, verdict } = await record(plan, runProcedure(procedure))
    expect(leaks).toEqual([])
    expect(verdict.because).toMatch(
      /check\.md, step 3 \(line \d+\): a command in line 13 ended with exit status 1/,
    )
  })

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

  test('does not quote a procedure that cannot be read', async () => {
    const { leaks, shown } = await record(
      plan,
      runProcedure(writeCanaryProcedure(`cat <${CANARY}>`)),
    )
    expect(shown).toContain(`<${CANARY}>`)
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

test('the record of a sandbox keeps the output of a step', async () => {
  const { folder } = await record(SANDBOX, runProcedure(writeCanaryProcedure('cat data')))
  expect(readFileSync(join(folder, 'events.jsonl'), 'utf8')).toContain(`${CANARY}-data`)
})

test('a sandbox masks unmarked credentials in the terminal and all files, and can be signed', async () => {
  const settings = {
    environment: { PGPASSWORD: `*${CANARY} 1` },
    substitutions: {
      HOOK: `https://hooks.slack.com/services/T0/${CANARY}`,
      '<db password>': `${CANARY}2`,
    },
  }
  const commands = `echo "$PGPASSWORD" HOOK <db password> AKIAIOSFODNN7EXAMPLE\ntest -e 'Authorization: Bearer ${CANARY}'`
  const names = { ...DEFAULT_NAMES, environment: { API_TOKEN: CANARY } }
  const { leaks, shown, path } = await record({ ...SANDBOX, cluster: { names } }, (...all) => {
    saveLog(all[1], 'vault-1', `postgres://vault:${CANARY}@db/app`)
    return runProcedure(`# Notify\n\n\`\`\`sh\n${commands}\n\`\`\`\n`, settings)(...all)
  })
  expect(shown).toContain('ended with exit status 1')
  expect(shown).not.toContain(CANARY)
  expect(leaks).toEqual([])
  expect(await findTokens(path)).toEqual([])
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
