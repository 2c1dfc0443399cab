import parseDuration from 'parse-duration'
import { stringify } from 'yaml'
import { z } from 'zod'
import { checkShape, Scalar } from '../lib/check-shape.ts'
import { minutes } from '../lib/time.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import { convertYaml, parseYaml } from '../lib/yaml.ts'
import type { UserAlerts } from '../spec/cluster-options.ts'
import type { Replacement } from '../spec/replacement.ts'

/** Validates only the fields that the drill reads. Prometheus validates the rest. */
const Rule = z.object({ alert: Scalar, record: Scalar, for: Scalar, expr: Scalar })
type Rule = z.input<typeof Rule>
const Group = z.object({ name: Scalar, interval: Scalar, rules: z.array(Rule).nullish() })
type Group = z.input<typeof Group>

/**
 * Reads a Prometheus rule file, or rules embedded in a PrometheusRule, a ConfigMap or Helm values.
 * No rule is changed, but alerts about other services are omitted, and duplicate group names are
 * numbered. Both are reported as replacements.
 * @param file the file name to show in the replacements
 * @param labels the labels of each server's scrape target
 * @throws {WrongInput} for invalid YAML, a malformed group or rule, or if no alert is about Vault
 */
export function readAlerts(
  text: string,
  file: string,
  labels: UserAlerts['labels'] = {},
): { readonly alerts: UserAlerts; readonly replacements: readonly Replacement[] } {
  const all = parseGroups(text)
  const recorded = Map.groupBy(
    all.flatMap(({ rules }) => rules ?? []).filter(({ record }) => record),
    ({ record }) => String(record),
  )
  const incomplete = listAlertRules(all).find(({ expr }) => (expr ?? '') === '')
  if (incomplete) throw new WrongInput(`the alert ${incomplete.alert} has no \`expr\``)
  const isUseful = (rule: Rule) => !rule.alert || isAboutVault(rule, recorded, labels)
  const replacements = listAlertRules(all)
    .filter((rule) => !isUseful(rule))
    .map(({ alert }): Replacement => {
      return { file, setting: String(alert), written: `alert: ${alert}`, reason: 'outside-service' }
    })
  const seen = new Set<unknown>()
  const groups = all.map((group, i) => {
    // Group names must be unique in one file, but the input may join several files.
    const isRepeated = seen.has(group.name)
    seen.add(group.name)
    const name = isRepeated ? `${group.name} ${i + 1}` : group.name
    const names = { written: `name: ${group.name}`, used: `name: ${name}` }
    if (isRepeated) replacements.push({ file, setting: 'groups.name', ...names, reason: 'sandbox' })
    return { ...group, name, rules: (group.rules ?? []).filter(isUseful) }
  })
  if (listAlertRules(groups).length === 0) {
    throw new WrongInput(
      listAlertRules(all).length === 0
        ? 'the file has no rule with `alert:`'
        : 'no alert reads metrics of Vault, such as vault_core_unsealed or up{job="vault"}. The drill has no other metrics',
    )
  }
  const withinMs: Record<string, number> = {}
  for (const { interval, rules } of groups) {
    for (const rule of rules.filter(({ alert }) => alert)) {
      // Allow two evaluation intervals: one for the alert to become pending, and one to fire.
      const ms =
        parsePrometheusDuration(rule.for) + 2 * parsePrometheusDuration(interval) + DELIVERY_MS
      withinMs[String(rule.alert)] = Math.max(ms, withinMs[String(rule.alert)] ?? 0)
    }
  }
  return {
    alerts: { rules: stringify({ groups }, { lineWidth: 0 }), withinMs, labels },
    replacements,
  }
}

/** The time allowed for scraping, rule evaluation and delivery by Alertmanager. */
const DELIVERY_MS = minutes(2)

const listAlertRules = (groups: readonly Group[]): readonly Rule[] =>
  groups.flatMap(({ rules }) => rules ?? []).filter(({ alert }) => alert)

/**
 * Whether Vault can trigger an alert. One file often covers all services, and an alert about a
 * missing database would always fire here.
 */
function isAboutVault(
  rule: Rule,
  recorded: RecordingRules,
  { job }: UserAlerts['labels'],
): boolean {
  const text = expandExpression(rule, recorded)
  const reached = [...text.matchAll(/(?<![\w:])up(?![\w:])\s*(\{[^}]*\})?/g)]
  return (
    /\b(vault|bao|openbao)[_:]/.test(text.replaceAll(/\{[^}]*\}?|"[^"]*"/g, '')) ||
    reached.some(
      ([, labels]) =>
        labels === undefined ||
        /vault|bao/i.test(`${rule.alert} ${labels}`) ||
        (job !== undefined && labels.includes(job)),
    )
  )
}

/** The recording rules, by the name of their metric. */
type RecordingRules = ReadonlyMap<string, readonly Rule[]>

/** Returns the expression of a rule, followed by the recording rules that it depends on. */
function expandExpression({ expr }: Rule, recorded: RecordingRules): string {
  const expressions = new Set([String(expr)])
  // This loop also visits the expressions that it adds.
  for (const text of expressions) {
    const rules = (text.match(/[\w:]+/g) ?? []).flatMap((metric) => recorded.get(metric) ?? [])
    for (const rule of rules) expressions.add(String(rule.expr))
  }
  return [...expressions].join('\n')
}

function parseGroups(text: string): readonly Group[] {
  return parseYaml(text, { merge: true }).flatMap((document) => {
    const [error] = document.errors
    if (error !== undefined) {
      const [{ line } = { line: 1 }] = error.linePos ?? []
      const wrong = text.split('\n')[line - 1] ?? ''
      const problem = /\{\{/.test(wrong)
        ? 'this is a template; name the file that was rendered from it'
        : /^groups:/.test(wrong)
          ? 'a second file begins here; write --- above it'
          : error.message
      throw new WrongInput(`line ${line}: ${problem}`)
    }
    return findGroups(convertYaml(document, text), [])
  })
}

function findGroups(value: unknown, field: readonly PropertyKey[]): readonly Group[] {
  if (typeof value === 'string')
    return /^groups:/m.test(value) ? parseEmbeddedGroups(value, field) : []
  if (typeof value !== 'object' || value === null) return []
  // Helm values and Ansible variables may list rules without a group, so wrap them in one.
  if (Array.isArray(value) && value.some((each) => each?.alert)) {
    return [{ name: 'rules', rules: checkShape(z.array(Rule), value, field) }]
  }
  const { groups } = value as { groups?: unknown }
  if (Array.isArray(groups)) return checkShape(z.array(Group), groups, [...field, 'groups'])
  return Object.entries(value).flatMap(([key, each]) =>
    findGroups(each, [...field, Array.isArray(value) ? Number(key) : key]),
  )
}

/** Parses a rule file embedded as a string, as in a ConfigMap. Line numbers count from its start. */
function parseEmbeddedGroups(text: string, field: readonly PropertyKey[]): readonly Group[] {
  try {
    return parseGroups(text)
  } catch (error) {
    if (!(error instanceof WrongInput)) throw error
    throw new WrongInput(`in ${z.core.toDotPath(field)}, ${error.message}`)
  }
}

/** Converts a Prometheus duration such as `1h30m` to milliseconds. */
const parsePrometheusDuration = (text: Rule['for']): number => parseDuration(String(text)) ?? 0
