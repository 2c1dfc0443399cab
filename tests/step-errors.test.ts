/** This file is outside of `harness/`, so its stack frames count as those of a scenario. */

import assert from 'node:assert'
import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { createNodeVault } from '../harness/cluster/vault/node-vault.ts'
import { EscapeWatch } from '../harness/drill/scenario/escaped-errors.ts'
import { locateOption } from '../harness/drill/scenario/place.ts'
import type { Action, Step } from '../harness/drill/scenario/steps.ts'
import { Redactor } from '../harness/drill/secrets/redactor.ts'
import { describeDrillError } from '../harness/drill/session/describe-error.ts'
import { createDrill } from '../harness/drill/session/drill-api.ts'
import {
  findDeclaredProcedure,
  requireDeclaredFaults,
} from '../harness/drill/session/session.decide.ts'
import { freeze, incident, kill, runbook, step } from '../harness/index.ts'
import { getErrorMessage } from '../harness/lib/error-message.ts'
import { Secret } from '../harness/lib/secret.ts'
import { until } from '../harness/lib/until.ts'
import { findFailure, findInterruption } from '../harness/verdict/judge/ending.ts'
import { buildTimeline } from '../harness/verdict/judge/timeline.ts'
import { readKeptRun } from './support/kept-run.ts'

const declared = step('mine', () => {}, {
  uses: [kill(), runbook('backup', { values: { a: 'b' } })],
})
const fail = () => Promise.reject(new Error('the value is wrong'))

test.each<[string, () => unknown, string, string]>([
  ['node:assert', () => assert.equal(1, 2), 'cluster', 'assertion'],
  ["Vitest's expect", () => expect(1).toBe(2), 'cluster', 'assertion'],
  ['any other library', fail, 'cluster', 'assertion'],
  ['a bug in a built-in scenario', () => JSON.parse('{'), 'harness', 'other'],
  ['a wait', () => until('never', fail, { withinMs: 0 }), 'cluster', 'timeout'],
  ['an undeclared fault', () => requireDeclaredFaults(declared, [freeze()]), 'input', 'other'],
  ['an undeclared procedure', () => findDeclaredProcedure(declared, 'upgrade'), 'input', 'other'],
])('the error of %s', async (_, act, blame, kind) => {
  const error = await Promise.try(act).catch((thrown) => thrown)
  const message = expect.stringMatching(
    kind === 'timeout' ? /^waited/ : /step-errors.test.ts:\d+: /,
  )
  expect(describeDrillError('cluster', error)).toMatchObject({ blame, kind, message })
})

test('a step may aim a declared fault at another node, and gets its declared values', () => {
  expect(() => requireDeclaredFaults(declared, [kill('vault-2')])).not.toThrow()
  expect(findDeclaredProcedure(declared, 'backup').values).toEqual({ a: 'b' })
})

const secrets = [new Secret('SESAME-of-the-cluster')]

/** Returns a step as a run executes it. */
function watchStep<Own extends Step>(own: Own): Own {
  const redact = (text: string) => new Redactor(secrets).redact(text)
  const watch = new EscapeWatch({ steps: [own] }, { redact, onEscape: () => {} })
  watch.close()
  return watch.steps[0] as Own
}

const catchError = (code: ((drill: never) => unknown) | undefined) =>
  Promise.try(() => code?.({} as never)).catch((thrown) => thrown)

/** Runs code as the user's step "pay", and returns the event of its error. */
const failInStep = async (code: () => unknown) =>
  describeDrillError('cluster', await catchError(watchStep(step('pay', code)).run))

const vault = createNodeVault({
  endpoint: 'http://127.0.0.1:8200',
  token: undefined,
  withinMs: 1000,
  send: async () => ({ status: 400, headers: {}, body: Buffer.from('{"errors":["no base64"]}') }),
  describeError: (method, path, status) => `${status} for ${method} ${path}`,
})

test.each<[string, () => unknown, string, string]>([
  [
    'a refused request',
    async () => void (await vault.read('a')),
    'Vault refused a request: 400 for GET a',
    'failed',
  ],
  ['a refused request that is returned', () => vault.read('a'), '400 for GET a', 'failed'],
  ['a thrown text', () => Promise.reject('no card'), 'no card', 'failed'],
  ['a thrown response', () => Promise.reject({ token: 'a' }), 'not an Error', 'failed'],
  ['a wait', () => until('never', fail, { withinMs: 0 }), 'the value is wrong', 'failed'],
  ['an assertion', () => assert.ok(false, 'no card'), 'no card', 'failed'],
  ['an assertion with values', () => assert.strictEqual(1, 2), 'equal: 1 !== 2', 'failed'],
  ['a bug in the code', () => JSON.parse('{'), 'JSON', 'wrong-input'],
  ['a wrong option', () => vault.read('a', { ca: 'b' }), 'not supported', 'wrong-input'],
])('%s in a step has the step, the file and the line', async (_, code, text, outcome) => {
  const event = await failInStep(code)
  expect(event.message).toMatch(/^tests\/step-errors.test.ts:\d+: the step "pay" has failed$/)
  expect(event.explanation?.join()).toContain(text)
  // No fault has been injected yet.
  const record = { ...readKeptRun('leader-crash'), events: [{ ...event, at: 1 }] }
  const ending = findInterruption(record) ?? findFailure(record, buildTimeline(record))
  expect(ending?.result === 'error' ? ending.reason : ending?.result).toBe(outcome)
})

test('the source is that of the refused request, and not of its step', async () => {
  const { excerpt } = await failInStep(async () => {
    await Promise.resolve()
    await vault.write('transit/encrypt/cards', {})
  })
  expect(excerpt).toMatch(/^> +\d+ \| +await vault.write/m)
})

test('the further lines of an assertion are its output, unchanged', async () => {
  const { explanation, output } = await failInStep(() => assert.deepStrictEqual({ a: 1 }, { a: 2 }))
  expect(explanation?.join()).toContain('strictly deep-equal')
  expect(output).toContain('+   a: 1\n-   a: 2')
})

test('a command that fails in a step shows its last line', async () => {
  const script = `printf '%s\\n' ${Array.from({ length: 20 }, (_, i) => i + 1).join(' ')} the-real-error >&2; exit 2`
  const { output } = await failInStep(() => execFileSync('sh', ['-c', script], { stdio: 'pipe' }))
  expect(output).toMatch(/^1\n.*\n… 12 more lines\n.*\nthe-real-error$/s)
})

const OWN_FAULT = { inject() {}, probe() {} }

type Code = () => unknown

/** Returns what is recorded of the error of a function that a step passes to its `drill`. */
async function failInDrill(call: (drill: ReturnType<typeof createDrill>) => Promise<unknown>) {
  const recorded: object[] = []
  const context = {
    plan: {},
    cluster: { secrets },
    events: { add: (event: object) => recorded.push(event), clock: { now: () => 0 } },
    signal: new AbortController().signal,
    closing: new AbortController(),
  }
  const error = await catchError(() => call(createDrill(context as never, {} as never)))
  return JSON.stringify(recorded[0] ?? describeDrillError('cluster', error))
}

const failInIncident = (part: 'inject' | 'undo' | 'probe') => async (code: Code) =>
  getErrorMessage(
    await catchError(watchStep(incident('mine', { ...OWN_FAULT, [part]: code }))[part]),
  )

async function failInRepair(repair: Code) {
  const [action] = watchStep(incident('mine', { ...OWN_FAULT, repair })).repair as [Action]
  return getErrorMessage(await catchError(action.run))
}

const throwing = (message: string) => () => Promise.reject(new Error(message))

describe.for<[string, (code: Code) => Promise<string>]>([
  ['a step', async (code) => JSON.stringify({ ...(await failInStep(code)), excerpt: '' })],
  ['"inject"', failInIncident('inject')],
  ['"undo"', failInIncident('undo')],
  ['a probe', failInIncident('probe')],
  ['a repair', failInRepair],
  ['drill.check()', (code) => failInDrill((drill) => drill.check('a', 1, code))],
  ['drill.until()', (code) => failInDrill((drill) => drill.until('a', code, '1ms'))],
])('the error of %s', ([, record]) => {
  // An assertion counts as a bug in drill.check() and drill.until(), so these have only its text.
  const diff = (actual: object) =>
    throwing(
      new assert.AssertionError({ actual, expected: {}, operator: 'deepStrictEqual' }).message,
    )

  test.for<[string, Code, string]>([
    ['a key share', throwing('Unseal Key 1: SESAME'), 'Unseal Key 1: [secret]'],
    ['a row of the CLI', throwing('refused\nsecret_id    SESAME'), 'secret_id    [secret]'],
    ['a secret ID', throwing('bad 5e5a3e00-0000-4000-8000-0123456789ab'), 'bad [secret]'],
    ['a secret of the cluster', throwing('bad SESAME-of-the-cluster'), 'bad [secret]'],
    ['a thrown text', () => Promise.reject('Unseal Key 1: SESAME'), 'Unseal Key 1: [secret]'],
    ['a password in a diff', diff({ password: 'SESAME' }), "password: '[secret]'"],
    ['an API key in a diff', diff({ api_key: 'SESAME' }), "api_key: '[secret]'"],
    [
      'a private key',
      // With the whole header in this file, no excerpt of it could be quoted.
      throwing(`bad key: -----BEGIN ${'PRIVATE'} KEY-----\n${'SESAME\n'.repeat(20)}`),
      'bad key: [secret]',
    ],
    ['nothing of another diff', diff({ token_policies: 'shop' }), "token_policies: 'shop'"],
    ['nothing of a refusal', throwing('token: permission denied'), 'token: permission denied'],
  ])('masks %s', async ([, code, kept]) => {
    const text = await record(code)
    expect(text).toContain(kept)
    expect(text).not.toContain('SESAME')
  })
})

test("masking leaves the error's own message, which the user's code may compare", async () => {
  const error = await catchError(watchStep(step('pay', throwing('Unseal Key 1: a'))).run)
  expect(error).toHaveProperty('message', 'Unseal Key 1: a')
})

test.each([
  ['a page', runbook('start-nodes')],
  ['a list of steps', [runbook('start-nodes'), step('look', () => {})]],
  ['a function', () => {}],
  ['missing', []],
])('"inject" may add only the declared faults if the repair is %s', (_, repair) => {
  const mine = incident('mine', { ...OWN_FAULT, uses: [kill('standby')], repair })
  expect(mine.faults.map(({ kind }) => kind.name)).toEqual(['mine', 'kill'])
  expect(() => requireDeclaredFaults(mine, [kill('standby')])).not.toThrow()
  expect(() => requireDeclaredFaults(mine, [freeze()])).toThrow('"uses" of its incident')
})

test.each([
  ['a page', runbook('start-nodes'), 'remove "uses", and list the faults'],
  ['a step with code', step('look', () => {}), "step('look', FUNCTION, { uses })"],
])('"uses" is refused beside a built-in fault if the repair is %s', (_, repair, advice) => {
  expect(() => incident(freeze(), { uses: [kill('standby')], repair })).toThrow(advice)
})

test('a probe that only returns a result is found in the text of its incident', () => {
  const mine = incident('the probe: is not here', {
    inject() {},
    probe: () => false,
  })
  const { path = '', line = 0 } = locateOption(mine.place, 'probe') ?? {}
  expect(readFileSync(path, 'utf8').split('\n')[line - 1]).toBe('    probe: () => false,')
})
