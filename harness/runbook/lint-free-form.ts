import { basename, dirname, relative } from 'node:path'
import { stringify } from 'yaml'
import { replicaOf } from '../aws/aws.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import { PROJECT_FILE } from '../project/project.ts'
import type { SiteNames, UserProcedure } from '../record/plan.ts'
import { DEFAULT_NAMES } from '../record/plan.ts'
import { innermost, readBash, type Script, type ShellCommand, type Variable } from './bash.ts'
import { ENVIRONMENT } from './lint.ts'
import { addressesOf } from './names.ts'
import type { Procedure, Step } from './procedure.ts'
import { missingOn, PROGRAMS } from './prompts.ts'
import type { Values } from './substitutions.ts'
import type { UserRunbook } from './user-runbook.ts'

/** What a step needs and the sandbox lacks, with the entry of the project file that helps. */
type Need = {
  readonly line: number
  readonly says: string
  readonly add?: Substitution
  /** The procedure has to name its hosts. */
  readonly needsHosts?: true
}
type Substitution = readonly [name: string, value: string]

const lacks = (line: number, what: string, add: Substitution): Need => {
  return { line, says: `the sandbox has no ${what}`, add }
}

type LintOptions = {
  readonly source: UserProcedure
  readonly substitutions: Values
  readonly names: SiteNames
  /** The target on which it will run. */
  readonly on: 'kubernetes' | undefined
  readonly runbook: UserRunbook | undefined
  /** The name of the procedure in the project. Missing: it was named by its path. */
  readonly entry: string | undefined
}

/**
 * Checks that a free-form procedure can run, before any fault is injected.
 * @throws {WrongInput} with all that is missing, and the YAML to add to the project file
 */
export function lintFreeFormProcedure(procedure: Procedure, options: LintOptions): void {
  const { substitutions, on } = options
  // Blank lines in front let each line of a step have the number that it has in the file.
  const steps = procedure.steps.map((step) => {
    return { ...step, blocks: ['\n'.repeat(step.line - 1) + step.blocks.join('\n')] }
  })
  const scripts = steps.map(({ blocks }) => readBash(blocks.join('\n')))
  const names = [...ENVIRONMENT, ...Object.keys(substitutions)]
  const variables = [
    ...names.map((name): Variable => ({ name, line: 0, values: [] })),
    ...scripts.flatMap(({ assigned }) => assigned),
  ]
  const nodes = steps
    .flatMap((step, i) => loginsIn(step, scripts[i] as Script))
    .flatMap(({ name, line }) => wordsOf(name, line, { variables }))
  const known: Known = {
    variables,
    names: options.names,
    programs: new Set([
      ...[...PROGRAMS].filter((name) => !missingOn(on).includes(name)),
      ...scripts.flatMap(({ functions }) => [...functions]),
    ]),
    nodes: [...new Set(nodes)],
    on,
  }
  const file = basename(procedure.path)
  const needs = steps
    .flatMap((step, i) => needsOf(step, scripts[i] as Script, known))
    .map((need) => ({ ...need, says: `${file}:${need.line}: ${need.says}` }))
  if (needs.length === 0) return
  // Each name is reported once, at its first place.
  const keyOf = ({ add, needsHosts }: Need) => add?.[0] ?? needsHosts
  const first = needs.filter(
    (need) =>
      keyOf(need) === undefined || needs.find((each) => keyOf(each) === keyOf(need)) === need,
  )
  throw new WrongInput([...first.map(({ says }) => says), ...propose(first, options)].join('\n'))
}

/** The advice and the YAML that meets these needs. Empty when the project file cannot help. */
function propose(needs: readonly Need[], { source, runbook, entry }: LintOptions): string[] {
  const substitutions = needs.flatMap(({ add }) => (add === undefined ? [] : [add]))
  const needsHosts = needs.some((need) => need.needsHosts)
  if (substitutions.length === 0 && !needsHosts) return []
  const { project = PROJECT_FILE, folder = dirname(project) } = runbook ?? {}
  const file = [relative(folder, source.path), source.heading ?? []].flat().join('#')
  const section = {
    ...(needsHosts && { procedures: { [entry ?? 'NAME']: { file, hosts: 'down' } } }),
    ...(substitutions.length > 0 && { substitutions: new Map(substitutions) }),
  }
  return [
    ...(needsHosts && entry === undefined
      ? [
          'NAME is the procedure that this file replaces: see "./drill runbook list". Run it by that name.',
        ]
      : []),
    `Add this to ${project}, and check the values. docs/names.md has the names of the sandbox.`,
    stringify({ runbook: section }, { lineWidth: 0 }).trimEnd(),
  ]
}

type Known = {
  readonly variables: readonly Variable[]
  readonly names: SiteNames
  readonly programs: ReadonlySet<string>
  /** Hosts on which the procedure logs in, in its order. */
  readonly nodes: readonly string[]
  readonly on: 'kubernetes' | undefined
}

/** `<node>`, `<ключ>`, and `vault-YYYYMMDD.snap`. */
const PLACEHOLDER =
  /(?<!<)<(\p{L}[^<>\n|&;]*[\p{L}\w.])>|(?<![%+${\w])[\w.-]*YYYY(?![\w.-]*=)[\w.-]*/gu
/** `docker compose -f test.yml build`: what `bin/docker` cannot do. */
const NOT_IN_DOCKER =
  /^(docker|podman)(?!.* exec ).*? (run|rm|volume|network|image|system|build|buildx|pull|create|kill|container)(?= |$)/
const NODE_PROGRAM = /^(systemctl|service|journalctl|docker|docker-compose|podman)$/

function needsOf(step: Step, script: Script, known: Known): readonly Need[] {
  const text = step.blocks.join('\n')
  return [
    ...needsOfValues(text, script, known),
    ...script.commands
      .flatMap((each) => {
        const isChecked = each.name === 'kubectl' || !known.programs.has(each.name)
        return isChecked ? [each] : innermost(each)
      })
      .flatMap((each) => needsOfCommand(each, step, known)),
    ...script.commands.flatMap((each) => needsOfKubectl(each, known)),
    ...[...addressesIn(text), ...loginsIn(step, script)].flatMap(({ name, line }) =>
      needsOfHost(name, line, known),
    ),
    ...needsOfBuckets(text, known),
  ].toSorted((a, b) => a.line - b.line)
}

function needsOfBash(problem: Script['problem']): readonly Need[] {
  if (problem === undefined) return []
  const { line, why } = problem
  const advice = 'If a program printed it, begin the block with ```output'
  return [{ line, says: `bash cannot read it: ${why}. ${advice}` }]
}

/** Placeholders such as `<node>`, and variables that are not set. */
function needsOfValues(text: string, { used, problem }: Script, known: Known): readonly Need[] {
  const placeholders = search(text.replaceAll(/(?<=^|\s)#.*/g, ''), PLACEHOLDER)
  const unset = [...used].filter((name) => !known.variables.some((each) => each.name === name))
  return [
    ...(placeholders.length > 0 ? [] : needsOfBash(problem)), // bash takes them for files
    ...placeholders.map(({ line, found, name }) => {
      return { line, says: `${found} has no value`, add: [name || found, ''] as const }
    }),
    ...unset.map((name) => {
      const [at] = search(text, new RegExp(`\\$\\{?(${name})\\b`, 'g'))
      return { line: at?.line ?? 1, says: `$${name} is not set`, add: [name, ''] as const }
    }),
  ]
}

/** A program that the sandbox does not have, or one whose node is not named. */
function needsOfCommand(command: ShellCommand, step: Step, known: Known): readonly Need[] {
  const { name, line, host = step.host, words } = command
  const needs: Need[] = []
  if (known.on === undefined && host === undefined && NODE_PROGRAM.test(name)) {
    const says = `"${name}" runs on a node. Name it in "hosts": vault-2, or "down" for each node that does not serve`
    needs.push({ line, says, needsHosts: true })
  }
  const [given = name] = NOT_IN_DOCKER.exec([name, ...words].join(' ')) ?? []
  // New hosts have all that they need. Only another version can be installed.
  const isOutside = /^apt(-get)?$/.test(name) && !/\b(vault|openbao)=/.test(words.join(' '))
  if (isOutside || !(known.programs.has(given) || /[$/]/.test(name))) {
    const there = /^(kubectl|helm)$/.test(name) ? ' It is there with --on kubernetes.' : ''
    const says = `the sandbox has no "${given}".${there} Substitute another command; "true" skips it`
    needs.push({ line, says, add: [given, 'true'] })
  }
  return needs
}

const NAMESPACE = /^(-n|--namespace)(?:=(.+))?$/
const TAKES_POD = /^(exec|logs|cp|port-forward|attach|debug|po|pods?|pvc|persistentvolumeclaims?)\b/
/** `acme-vault-0`, `pod/acme-vault-0`, `data-acme-vault-$i`, `acme-vault-{0..2}`, `acme-vault-0:/tmp`. */
const POD = /^(?:\w+\/)?(data-)?([a-z][a-z\d-]*)-(\d+|\$\{?\w+\}?|\{.+\})(?::.*)?$/

/** Namespaces, pods and their disks that only the Kubernetes of the user has. */
function needsOfKubectl({ name, line, words }: ShellCommand, known: Known): readonly Need[] {
  if (known.on === undefined || !/^(kubectl|helm)$/.test(name)) return []
  const end = words.indexOf('--') // the rest runs in a pod
  const own = end < 0 ? words : words.slice(0, end)
  const namespaces = own.flatMap((word, i) => {
    const [, flag, given = own[i + 1] ?? ''] = NAMESPACE.exec(word) ?? []
    const unknown = wordsOf(given, line, known).filter((each) => !/^(vault|kube-.+)$/.test(each))
    return (flag === undefined ? [] : unknown).map((each) => {
      const add: Substitution =
        each === own[i + 1] ? [`${flag} ${each}`, '-n vault'] : [each, 'vault']
      return lacks(line, `namespace ${each}`, add)
    })
  })
  if (!own.some((word) => TAKES_POD.test(word))) return namespaces
  const names = own.flatMap((word) => wordsOf(word, line, known))
  const pods = names.flatMap((each) => {
    const [, disk = '', release = 'vault', number = ''] = POD.exec(each) ?? []
    if (/^(vault|openbao)$/.test(release) && !/^[3-9]/.test(number)) return []
    const product = release.includes('bao') ? 'openbao' : 'vault'
    const index = /^\d/.test(number) ? Number(number) % 3 : number
    const pod = `${disk}${release}-${number}`
    return lacks(line, pod, [pod, `${disk}${product}-${index}`])
  })
  return [...namespaces, ...pods]
}

const addressesIn = (text: string) => [
  ...search(text, /https?:\/\/([^\s/:"'`]+)(?=:820\d|\/v1\/)/g),
  ...search(text, /VAULT_ADDR=["']?https?:\/\/([^\s/:"'`]+)/g),
]

/** The hosts on which commands run, or to which files are copied. */
const loginsIn = ({ host: own }: Step, { commands }: Script) =>
  commands.flatMap(innermost).flatMap(({ name, line, host, words }) => {
    const isCopy = /^(scp|rsync)$/.test(name)
    const remote = words.flatMap((word) => /^(?:.*@)?([\w.$-]+):/.exec(word)?.[1] ?? [])
    const hosts = host === undefined ? (own?.split(' ') ?? []) : [host]
    return [...hosts, ...(isCopy ? remote : [])].map((node) => ({ line, name: node }))
  })

/** `srv-$n.example.com`, `$node`, `${nodes[0]}`. */
const COMPOSED = /^([\w.-]*)(\$\{?\w+(?:\[.*?\])?\}?)(\..+)?$/

/** Substitutions replace what the procedure has, such as `srv-$n`, not what bash makes of it. */
function needsOfHost(name: string, line: number, known: Known): readonly Need[] {
  if (known.on !== undefined) return [] // it is the name of a Service
  const isHost = (each: string) => ['', 'down', ...addressesOf(known.names)].includes(each)
  const numbers = ({ length }: readonly string[]) =>
    `{1..${Math.min(length, DEFAULT_NAMES.hosts.length)}}`
  const [, start, variable = '', domain] = COMPOSED.exec(name) ?? []
  if (start === undefined) {
    const names = expand(name)
    const guess = names.length > 1 ? `vault-${numbers(names)}` : guessHost(name, known)
    const unknown = names.find((each) => !isHost(each))
    const isKnown = unknown === undefined || /[$`]/.test(name) // only a run can tell
    return isKnown ? [] : [lacks(line, `host ${unknown}`, [name, guess])]
  }
  const ofDomain = domain === undefined ? [] : [lacks(line, `domain ${domain}`, [domain, ''])]
  const words = wordsOf(variable, line, known)
  if (start === '') {
    const [itself] = /\w+/.exec(variable) ?? []
    const others = known.variables.filter((each) => each.name !== itself) // node=$node.example.com
    const rest = { ...known, variables: others }
    return [...words.flatMap((each) => needsOfHost(each, line, rest)), ...ofDomain]
  }
  const values = words.flatMap(expand)
  const areHosts = (before: string) => values.every((value) => isHost(before + value))
  const unknown = values.find((value) => !isHost(start + value))
  if (unknown === undefined) return ofDomain
  const host = `host ${start}${unknown}`
  return [
    ...(start === 'vault-' ? [] : [lacks(line, host, [start + variable, `vault-${variable}`])]),
    ...(areHosts('vault-') ? [] : [lacks(line, host, [words.join(' '), numbers(values)])]),
    ...ofDomain,
  ]
}

const needsOfBuckets = (text: string, known: Known): readonly Need[] =>
  search(text, /(?:s3:\/\/|--bucket[= ]["']?)([^\s/"'`;|)]+)/g).flatMap(({ line, name }) =>
    wordsOf(name, line, known)
      .filter((bucket) => ![known.names.bucket, replicaOf(known.names.bucket)].includes(bucket))
      .map((bucket) => lacks(line, `bucket ${bucket}`, [bucket, known.names.bucket])),
  )

/** All places of a pattern with one group, and their lines. */
const search = (text: string, pattern: RegExp) =>
  [...text.matchAll(pattern)].map(({ 0: found, 1: name = '', index }) => {
    return { found, name, line: text.slice(0, index).split('\n').length }
  })

/**
 * A word, or those that the procedure has given to the variable that it is, as they are written. None when
 * only a run can tell.
 */
function wordsOf(word: string, line: number, known: Pick<Known, 'variables'>): readonly string[] {
  const [, name] = /^\$\{?(\w+)(?:\[.*\])?\}?$/.exec(word) ?? []
  if (name === undefined) return /`|\$(?!\{?\w+\}?[\w.-]*$)/.test(word) ? [] : [word]
  const given = known.variables.filter((each) => each.name === name)
  // A function can stand before the variables that it uses.
  const last = given.findLast((each) => each.line <= line) ?? given.at(-1)
  const variables = known.variables.filter((each) => each !== last) // two may name each other
  return last?.values.flatMap((value) => wordsOf(value, last.line - 1, { variables })) ?? []
}

/** What bash makes of `vault-{1..3}` and `vault-{a,b}`. */
function expand(word: string): readonly string[] {
  const [braces, list, first, last] = /\{(?:([^{}]*,[^{}]*)|(\d+)\.\.(\d+))\}/.exec(word) ?? []
  if (braces === undefined) return [word]
  const count = Number(last) - Number(first) + 1
  const values = list?.split(',') ?? Array.from({ length: count }, (_, i) => `${Number(first) + i}`)
  return values.flatMap((value) => expand(word.replace(braces, value)))
}

/** `vault-b.example.com` is the second node. An address without a number is that of the cluster. */
function guessHost(host: string, { nodes, names }: Known): string {
  const [, end] = /^[a-z][\w-]*?(\d|[-_][a-c])(?:\.|$)/i.exec(host) ?? []
  if (end === undefined && !nodes.includes(host)) return names.hostname
  const number =
    end === undefined
      ? nodes.indexOf(host) + 1
      : Number(end) || end.toLowerCase().charCodeAt(1) - 96
  return DEFAULT_NAMES.hosts[number - 1] ?? 'vault-1'
}
