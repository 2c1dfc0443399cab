import { hash } from 'node:crypto'
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { markForeign, NOT_RECORDED, omitForeign, removeMarks } from '../../lib/foreign-text.ts'
import { replaceFile } from '../../lib/replace-file.ts'
import { maskCredentials, maskVariable } from '../../lib/secret.ts'
import { NO_LINE } from '../../lib/step-title.ts'
import type { AnyPlan } from './plan.ts'
import type { RecordKind } from './read-record.ts'
import type { CommonEvent, Event, EventOf, Operation, Substitution } from './record.ts'

/**
 * This file decides what a record may hold. Plans, events, requests and logs pass through it before
 * they are written. Verdicts, reports and baselines are derived from those files alone.
 *
 * The record of a sandbox holds everything, with credentials masked. A record of real data or a real
 * cluster is restricted: it holds numbers, booleans, and the fields that the tables below allow. The
 * compiler demands a rule for each new event and each new field with text.
 *
 * The clients' process imports this file, so it must not load zod.
 */

/** Whether the allow-list applies to a run's record. It applies to all but sandbox drills. */
const isRestricted = (plan: AnyPlan): boolean => plan.kind !== 'drill'

/** Whether the allow-list applies to the record in this folder. False if there is no plan. */
export function isRestrictedFolder(folder: string): boolean {
  const path = join(folder, 'plan.json')
  return existsSync(path) && isRestricted(JSON.parse(readFileSync(path, 'utf8')))
}

/** Prepares a plan for `plan.json`: removes what the allow-list does not permit. */
export const filterPlan = <Planned extends AnyPlan>(plan: Planned, kind: RecordKind): Planned =>
  maskTexts(isRestricted(plan) ? applyRule(kind.planRules, plan) : plan) as Planned

/**
 * Prepares an event for `events.jsonl`: masks credentials, and applies the allow-list if needed.
 */
export function filterEvent(event: Event, isRestricted: boolean, kind?: RecordKind): Event {
  const rules: Readonly<Record<string, object>> = { ...EVENTS, ...kind?.events?.rules }
  const allowed = isRestricted ? applyRule({ type: 'name', ...rules[event.type] }, event) : event
  return maskTexts(allowed) as Event
}

/**
 * Prepares a request for `history.jsonl`: masks its error, and applies the allow-list if needed.
 */
export function filterOperation(operation: Operation, isRestricted: boolean): Operation {
  const allowed = isRestricted ? applyRule(OPERATION, operation) : operation
  // Mask only failed requests, because masking every request would slow the clients down.
  return (operation.error === undefined ? allowed : maskTexts(allowed)) as Operation
}

/** Saves what a server or a program has printed as `logs/NAME.log`. A restricted record has no logs. */
export function saveLog(folder: string, name: string, log: string): void {
  if (isRestrictedFolder(folder)) return
  replaceFile(join(folder, 'logs', `${name}.log`), maskCredentials(log))
}

/**
 * - `name`: a name, path, address, version, hash or date
 * - `sentence`: a sentence of our code, which loses the foreign text that it quotes
 * - `omit`: the field is left out
 * - a function returns what is recorded in place of the value
 * - a table has the rules for the fields of an object, or of each object in a list
 */
type Rule<Value, Parent> =
  | (undefined extends Value ? 'omit' : never)
  | ((value: NonNullable<Value>, parent: Parent) => Value)
  | (NonNullable<Value> extends string | readonly string[]
      ? 'name' | 'sentence'
      : NonNullable<Value> extends readonly (infer Item)[]
        ? Rules<Item>
        : string extends keyof NonNullable<Value>
          ? 'name'
          : Rules<NonNullable<Value>>)

/** A rule for each field that can hold text, in any member of a union. */
export type Rules<Value> = { readonly [Key in TextKey<Value>]: Rule<Field<Value, Key>, Value> }

type Field<Value, Key> = Value extends unknown ? Value[Key & keyof Value] : never

type TextKey<Value> = Value extends unknown
  ? {
      [Key in keyof Value]-?: Value[Key] extends number | boolean | undefined ? never : Key
    }[keyof Value]
  : never

function applyRule(rule: unknown, value: unknown, parent?: unknown): unknown {
  if (value == null || typeof value === 'number' || typeof value === 'boolean') return value
  if (rule === undefined || rule === 'omit') return undefined
  if (typeof rule === 'function') return rule(value, parent)
  if (typeof value === 'string') return typeof rule === 'string' ? omitForeign(value) : undefined
  if (Array.isArray(value)) return value.map((item) => applyRule(rule, item))
  return mapFields(value, (field, key) =>
    applyRule(typeof rule === 'string' ? rule : Reflect.get(rule as object, key), field, value),
  )
}

function maskTexts(value: unknown, key = ''): unknown {
  if (typeof value === 'string') return maskVariable(key, removeMarks(value))
  if (Array.isArray(value)) return value.map((item) => maskTexts(item))
  return typeof value === 'object' && value !== null ? mapFields(value, maskTexts) : value
}

const mapFields = <Mapped>(value: object, map: (field: never, key: string) => Mapped) =>
  Object.fromEntries(Object.entries(value).map(([key, field]) => [key, map(field as never, key)]))

/** Allows these fields to be recorded, by giving each the rule `name`. */
export const names = <Key extends string>(...keys: readonly Key[]) =>
  Object.fromEntries(keys.map((key) => [key, 'name'])) as Record<Key, 'name'>

/** The rules for each type of event in a union. */
export type EventRules<Events extends Event> = {
  readonly [Type in Events['type']]: Rules<Omit<EventOf<Type>, 'type'>>
}

const EVENTS: EventRules<CommonEvent> = {
  plan: names('sha256'),
  phase: names('name'),
  clock: names('utc'),
  cluster: names('nodes', 'leader', 'usedBy', 'chart'),
  server: names('node', 'version', 'image', 'product'),
  'raft-timing': { servers: names('node') },
  programs: { programs: names('name', 'version', 'source') },
  k6: { version: 'name', thresholds: names('id') },
  restart: names('node'),
  'service-manager': names('node', 'decision'),
  fault: names('kind', 'affects', 'nodes', 'exit'),
  witnessed: { saw: 'sentence' },
  'not-witnessed': { saw: 'sentence' },
  healed: { left: 'sentence' },
  probe: { error: () => NOT_RECORDED },
  'probe-wait': { error: () => NOT_RECORDED },
  'probe-timeout': {},
  control: { calls: { error: () => NOT_RECORDED }, problem: 'omit' },
  'step-begun': {
    ...names('procedure', 'origin', 'file'),
    title: hideUserTitle,
    label: hideUserTitle,
  },
  replay: { commands: () => [] },
  step: {
    ...names('procedure', 'listedAs', 'origin', 'file', 'node', 'outcome', 'asked', 'by'),
    title: hideUserTitle,
    label: hideUserTitle,
    why: 'omit',
    excerpt: 'omit',
    output: 'omit',
    written: 'omit',
    executed: 'omit',
    negated: 'omit',
    substitutions: (all, { procedure, line }) =>
      all.map((each, i) => filterSubstitution(each, `[text ${i + 1} at ${procedure}:${line}]`)),
  },
  // `maskCommand` has left only known words, names and paths.
  command: names('text'),
  'command-failed': names('text'),
  'sandbox-state': { faults: 'name', clusters: names('id', 'nodes') },
  'lease-lost': names('node'),
  wait: {},
  overhead: {},
  inventory: {},
  waiting: { what: 'sentence' },
  'last-pass': { run: 'name', changes: 'sentence', programs: names('name', 'version', 'source') },
  period: names('kind'),
  'client-rates': {},
  unresponsive: { node: 'name', dump: 'omit' },
  snapshot: names('sha256'),
  restore: names('sha256'),
  losses: {
    lost: () => [],
    reverted: names('mount', 'effect'),
    refused: { mount: 'name', why: 'sentence' },
  },
  'backups-aged': {},
  'backup-job': {},
  'backups-lost': { claims: 'name' },
  'marker-write': names('folder'),
  deletion: { folder: 'name', versions: () => [] },
  'folder-read': { secrets: 'omit' },
  'cron-jobs': { jobs: names('namespace', 'name', 'schedule') },
  provisioned: names('nodes'),
  dns: names('region', 'nodes'),
  check: {
    ...names('kind', 'id', 'outcome', 'procedure'),
    title: 'sentence',
    expected: 'sentence',
    // Omit `saw` for these two kinds of check, because it quotes the cluster's data unmarked.
    saw: (saw, { kind }) =>
      kind === 'side-effects' || kind === 'after-restore' ? NOT_RECORDED : omitForeign(saw),
    detail: 'omit',
    hint: 'sentence',
  },
  application: { ...names('application', 'instance', 'change'), saw: () => NOT_RECORDED },
  'application-end': { ...names('application', 'instance', 'symptoms'), saw: () => NOT_RECORDED },
  alert: names('name', 'status', 'receiver', 'procedure'),
  note: { text: 'sentence' },
  diagnosis: { text: 'sentence' },
  'server-error': { node: 'name', text: () => NOT_RECORDED },
  doubt: { kind: 'name', text: 'sentence', explanation: 'sentence' },
  error: {
    ...names('blame', 'kind'),
    message: 'sentence',
    explanation: 'sentence',
    output: (output) => omitForeign(markForeign(output)),
    excerpt: 'omit',
    hint: 'omit',
  },
}

/** The titles of the user's steps are derived from text that may contain secrets. */
function hideUserTitle(title: string, { origin, line }: Pick<EventOf<'step'>, 'origin' | 'line'>) {
  return origin === 'built-in' || line === NO_LINE ? title : `[title in line ${line}]`
}

/**
 * Redacts a substitution, except for a variable's name or an exit status. The text is dropped
 * rather than hashed, because the hash of a short password can be cracked.
 */
function filterSubstitution(substitution: Substitution, place: string): Substitution {
  const { kind, written, executed } = substitution
  return {
    ...(kind && { kind }),
    written: kind === 'variable' || kind === 'login' ? written : place,
    executed: kind === 'failure' || executed === '' ? executed : NOT_RECORDED,
  }
}

const OPERATION: Rules<Operation> = {
  ...names('client', 'lane', 'f', 'key', 'via', 'region', 'outcome'),
  // A real server chooses this text, and only the judges of a drill read it.
  nodeId: 'omit',
  value: (value, { f }) =>
    f === 'health' || isClientValue(value) ? value : omitForeign(markForeign(value)),
  error: 'sentence',
}

/** Whether a value was written by the drill's clients, whose values end with a checksum. */
function isClientValue(value: string): boolean {
  const [text = ''] = value.split(', sha256 ')
  return value === `${text}, sha256 ${hash('sha256', text)}`
}

/** Removes the query from URLs, because any part of it may be a credential. */
const omitQuery = (text: string): string => text.replace(/(:\/\/[^?\s]*)\?\S*/g, '$1')

/** The rules for the fields that all plans have. Each kind of run adds rules for its own fields. */
export const PLAN_RULES = {
  ...names('kind', 'name', 'title', 'source', 'product', 'version', 'changes'),
  objectives: {
    ...names('kind', 'id', 'source', 'from', 'operation', 'alert', 'measure'),
    periods: names('kind'),
    ...names('metric', 'expression'),
    threshold: names('filter', 'metric'),
  },
  setup: names('part', 'value'),
  run: {
    ...names(
      'id',
      'suite',
      'leftOut',
      'userScenarios',
      'operator',
      'seed',
      'inputs',
      'projectCommit',
    ),
    // No option takes a secret: keys and tokens arrive through descriptors, prompts and commands.
    options: (options) => options.map(omitQuery),
    settings: (settings) => mapFields(settings, omitQuery),
    shard: {},
    selection: { scenarios: 'name', servers: names('product', 'version') },
    notApplicable: { why: 'sentence', scenarios: 'name' },
    code: names('commit'),
    host: names('os', 'engine'),
  },
} satisfies Rules<AnyPlan>
