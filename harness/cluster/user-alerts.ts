import { parseAllDocuments, stringify } from 'yaml'
import { z } from 'zod'
import { checkShape, Scalar } from '../lib/check-shape.ts'
import { minutes, parseMs } from '../lib/time.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import { plainValueOf } from '../lib/yaml.ts'
import type { UserAlerts } from '../record/plan.ts'

/** Only the fields that we read. Prometheus validates the rest. */
const Rule = z.object({ alert: Scalar, record: Scalar, for: Scalar, expr: Scalar })
type Rule = z.input<typeof Rule>
const Group = z.object({ name: Scalar, interval: Scalar, rules: z.array(Rule).nullish() })
type Group = z.input<typeof Group>

/**
 * Reads a Prometheus rule file, or rules embedded in a PrometheusRule, a ConfigMap or Helm values.
 * Alerts about other services are left out.
 * @throws {WrongInput} for invalid YAML, a malformed group or rule, or when no alert is about Vault
 */
export function readAlerts(text: string): UserAlerts {
  // Group names must be unique in one file, but the input may join several files.
  const all = groupsIn(text).map((group, i) => ({ ...group, name: `${group.name} ${i + 1}` }))
  const recorded = all.flatMap(({ rules }) => rules ?? []).filter(({ record }) => record)
  const isUseful = (rule: Rule) => !rule.alert || isAboutVault(rule, recorded)
  const groups = all.map((group) => ({ ...group, rules: (group.rules ?? []).filter(isUseful) }))
  const alerts = alertsIn(groups)
  const names = namesOf(alerts)
  const leftOut = namesOf(alertsIn(all)).filter((name) => !names.includes(name))
  if (names.length === 0) {
    throw new WrongInput(
      leftOut.length === 0
        ? 'it has no rule with `alert:`'
        : 'no alert in it reads metrics of Vault, such as vault_core_unsealed or up{job="vault"}. The drill has no other metrics',
    )
  }
  // Prometheus evaluates a rule once per interval, and again when `for` has passed.
  const longest = Math.max(
    ...groups.flatMap(({ interval, rules }) =>
      rules.map((rule) => durationOf(rule.for) + 2 * durationOf(interval)),
    ),
  )
  return {
    rules: stringify({ groups }, { lineWidth: 0 }),
    names,
    leftOut,
    labels: labelsIn(alerts.map((alert) => readBy(alert, recorded)).join('\n')),
    withinMs: Math.min(longest, minutes(10)) + minutes(2),
  }
}

const alertsIn = (groups: readonly Group[]): readonly Rule[] =>
  groups.flatMap(({ rules }) => rules ?? []).filter(({ alert }) => alert)

const namesOf = (alerts: readonly Rule[]): readonly string[] => [
  ...new Set(alerts.map(({ alert }) => String(alert))),
]

/**
 * Whether Vault can trigger an alert. One file often covers all services, and a node with a
 * database's labels would trigger that database's alert.
 */
function isAboutVault(rule: Rule, recorded: readonly Rule[]): boolean {
  const text = readBy(rule, recorded)
  const reached = [...text.matchAll(/(?<![\w:])up(?![\w:])\s*(\{[^}]*\})?/g)]
  return (
    /\b(vault|bao|openbao)[_:]/.test(text.replaceAll(/\{[^}]*\}|"[^"]*"/g, '')) ||
    reached.some(([, labels]) => labels === undefined || isOfVault(`${rule.alert} ${labels}`))
  )
}

const isOfVault = (text: string): boolean => /vault|bao/i.test(text)

/** The expression of a rule, and those of the recorded metrics that it reads. */
function readBy({ expr }: Rule, recorded: readonly Rule[]): string {
  const metrics: readonly string[] = String(expr).match(/[\w:]+/g) ?? []
  const isRead = ({ record }: Rule) => metrics.includes(String(record))
  const others = recorded.filter((rule) => !isRead(rule))
  return [expr, ...recorded.filter(isRead).map((rule) => readBy(rule, others))].join('\n')
}

function groupsIn(text: string): readonly Group[] {
  return [...parseAllDocuments(text)].flatMap((document) => {
    const [error] = document.errors
    if (error !== undefined) {
      const [{ line } = { line: 1 }] = error.linePos ?? []
      const wrong = text.split('\n')[line - 1] ?? ''
      const problem = /\{\{/.test(wrong)
        ? 'this is a template; name the file that was rendered from it'
        : /^groups:/.test(wrong)
          ? 'a second file begins here; write --- above it'
          : error.message.split(' at line')[0]
      throw new WrongInput(`line ${line}: ${problem}`)
    }
    return groupsBelow(plainValueOf(document, text), [])
  })
}

function groupsBelow(value: unknown, field: readonly PropertyKey[]): readonly Group[] {
  if (typeof value === 'string') return /^groups:/m.test(value) ? groupsInside(value, field) : []
  if (typeof value !== 'object' || value === null) return []
  // Values of the official charts and Ansible variables list rules without groups.
  if (Array.isArray(value) && value.some((each) => each?.alert)) {
    return [{ name: 'rules', rules: checkShape(z.array(Rule), value, field) }]
  }
  const { groups } = value as { groups?: unknown }
  if (Array.isArray(groups)) return checkShape(z.array(Group), groups, [...field, 'groups'])
  return Object.entries(value).flatMap(([key, each]) =>
    groupsBelow(each, [...field, Array.isArray(value) ? Number(key) : key]),
  )
}

/** A file embedded as a string, as in a ConfigMap. It has its own line numbers. */
function groupsInside(text: string, field: readonly PropertyKey[]): readonly Group[] {
  try {
    return groupsIn(text)
  } catch (error) {
    if (!(error instanceof WrongInput)) throw error
    throw new WrongInput(`in ${z.core.toDotPath(field)}, ${error.message}`)
  }
}

/** A Prometheus duration such as `1h30m`, in ms. */
const durationOf = (text: Rule['for']): number =>
  [...String(text).matchAll(/[1-9]\d*(ms|[smhd])/g)].reduce((sum, [part]) => sum + parseMs(part), 0)

/** Labels of individual metrics. They cannot be target labels. */
const OF_METRICS =
  /^(auth_method|code|creation_ttl|error|expiring|instance|le|mount_point|node_id|peer_id|policy|quantile|secret_engine|token_type|type)$/

/** Labels that rules expect of a server, such as `job="openbao"` or `namespace=~"vault-.*"`. */
function labelsIn(expressions: string): Readonly<Record<string, string>> {
  const selectors = expressions.matchAll(/\b(?:up|(?:vault|bao|openbao)_\w+)\s*\{([^}]*)\}/g)
  const labels: Record<string, string> = {}
  for (const [, matchers = ''] of selectors) {
    for (const [, name = '', isPattern, text = ''] of matchers.matchAll(
      /(\w+)\s*=(~?)\s*"(.*?)"/g,
    )) {
      const value = isPattern ? exampleOf(text) : text
      if (OF_METRICS.test(name) || !value) continue
      const known = labels[name]
      // Hosts have the job `node`, servers `vault`, and agents `vault-agent`.
      const isBetter = known?.startsWith(value) ?? true
      if (isBetter || (isOfVault(value) && !isOfVault(known ?? ''))) labels[name] = value
    }
  }
  return labels
}

/**
 * A string that a simple RE2 pattern matches: `vault` for `postgres|.*vault.*`. `undefined` for a
 * complex pattern; Prometheus validates it.
 */
function exampleOf(pattern: string): string | undefined {
  // JavaScript writes flags and named groups differently, and an example needs neither.
  const simple = pattern
    .replaceAll(/\(\?[imsU-]+\)/g, '')
    .replaceAll(/\(\?(P?<\w+>|[imsU-]*:)/g, '(')
  const texts = simple.split('|').map((part) => part.replaceAll(/\.[*+]|[\\^$()]/g, ''))
  try {
    const whole = new RegExp(`^(?:${simple})$`)
    const fitting = texts.filter((text) => whole.test(text))
    return fitting.find(isOfVault) ?? fitting[0]
  } catch {
    return undefined
  }
}
