import { basename, dirname, join } from 'node:path'
import { replicaOf } from '../aws/aws.ts'
import { FIRST_REGION } from '../cluster/layout.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import { DEFAULT_NAMES } from '../record/plan.ts'
import {
  innermost,
  onlyLooks,
  readBash,
  type Script,
  type TypedCommand,
  type Variable,
} from './bash.ts'
import { ENVIRONMENT } from './lint.ts'
import { ADDRESSES, MACHINES } from './names.ts'
import type { Procedure, Step } from './procedure.ts'
import { missingOn, PROGRAMS } from './typed-commands.ts'
import { exportsOf, type Values } from './values.ts'

/** What a step needs and the drill does not have, with the line of `values.env` that helps. */
type Need = { readonly line: number; readonly says: string; readonly add?: string | undefined }

const lacks = (line: number, what: string, add: string): Need => {
  return { line, says: `the drill has no ${what}`, add }
}

/**
 * Checks a procedure that was not written for us, so that nothing is destroyed before somebody notices
 * that it cannot be typed.
 * @param on where it will be typed, as the option `--on` says it
 * @throws {WrongInput} with all that is missing, and the lines to add to `values.env`
 */
export function lintFreeFormProcedure(
  procedure: Procedure,
  values: Values,
  on?: 'kubernetes',
): void {
  // Blank lines in front let each line of a step have the number that it has in the file.
  const steps = procedure.steps.map((step) => {
    return { ...step, blocks: ['\n'.repeat(step.line - 1) + step.blocks.join('\n')] }
  })
  const scripts = steps.map(({ blocks }) => readBash(blocks.join('\n')))
  const names = [...ENVIRONMENT, ...exportsOf(values).map(([name]) => name)]
  const variables = [
    ...names.map((name): Variable => ({ name, line: 0, values: [] })),
    ...scripts.flatMap(({ assigned }) => assigned),
  ]
  const nodes = steps
    .flatMap((step, i) => loginsIn(step, scripts[i] as Script))
    .flatMap(({ name, line }) => wordsOf(name, line, { variables }))
  const known: Known = {
    variables,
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
  const first = needs.filter(
    ({ add }, i) => !add || needs.findIndex((each) => each.add === add) === i,
  )
  const lines = first.flatMap(({ add = [] }) => add)
  const advice = `Add this to ${join(dirname(procedure.path), 'values.env')}, and correct it. The drill's names are in docs/names.md.`
  const solution = lines.length > 0 ? [advice, ...lines] : []
  throw new WrongInput([...first.map(({ says }) => says), ...solution].join('\n'))
}

type Known = {
  readonly variables: readonly Variable[]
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

/** Placeholders such as `<node>`, and variables that nobody sets. */
function needsOfValues(text: string, { used, problem }: Script, known: Known): readonly Need[] {
  const placeholders = search(text.replaceAll(/(?<=^|\s)#.*/g, ''), PLACEHOLDER)
  const unset = [...used].filter((name) => !known.variables.some((each) => each.name === name))
  return [
    ...(placeholders.length > 0 ? [] : needsOfBash(problem)), // bash takes them for files
    ...placeholders.map(({ line, found, name }) => {
      return { line, says: `${found} has no value`, add: `${name || found}=` }
    }),
    ...unset.map((name) => {
      const [at] = search(text, new RegExp(`\\$\\{?(${name})\\b`, 'g'))
      return { line: at?.line ?? 1, says: `nobody sets $${name}`, add: `${name}=` }
    }),
  ]
}

/** A program that the drill does not have, or one whose node is not named. */
function needsOfCommand(command: TypedCommand, step: Step, known: Known): readonly Need[] {
  const { name, line, host = step.host, words } = command
  const needs: Need[] = []
  if (known.on === undefined && host === undefined && NODE_PROGRAM.test(name)) {
    const says = `"${name}" is typed on a node. Say on which: host=vault-2, or host=down for each that does not serve`
    needs.push({ line, says, add: 'host=down' })
  }
  const [typed = name] = NOT_IN_DOCKER.exec([name, ...words].join(' ')) ?? []
  // New machines have all that they need. Only another version can be installed.
  const isOutside = /^apt(-get)?$/.test(name) && !/\b(vault|openbao)=/.test(words.join(' '))
  if (isOutside || !(known.programs.has(typed) || /[$/]/.test(name) || onlyLooks(command))) {
    const there = /^(kubectl|helm)$/.test(name) ? ' It is there with --on kubernetes.' : ''
    const says = `the drill has no "${typed}".${there} Say what is typed instead; "true" leaves it out`
    needs.push({ line, says, add: `${typed}=true` })
  }
  return needs
}

const NAMESPACE = /^(-n|--namespace)(?:=(.+))?$/
const TAKES_POD = /^(exec|logs|cp|port-forward|attach|debug|po|pods?|pvc|persistentvolumeclaims?)\b/
/** `acme-vault-0`, `pod/acme-vault-0`, `data-acme-vault-$i`, `acme-vault-{0..2}`, `acme-vault-0:/tmp`. */
const POD = /^(?:\w+\/)?(data-)?([a-z][a-z\d-]*)-(\d+|\$\{?\w+\}?|\{.+\})(?::.*)?$/

/** Namespaces, pods and their disks that only the Kubernetes of the team has. */
function needsOfKubectl({ name, line, words }: TypedCommand, known: Known): readonly Need[] {
  if (known.on === undefined || !/^(kubectl|helm)$/.test(name)) return []
  const end = words.indexOf('--') // the rest is typed in a pod
  const own = end < 0 ? words : words.slice(0, end)
  const namespaces = own.flatMap((word, i) => {
    const [, flag, typed = own[i + 1] ?? ''] = NAMESPACE.exec(word) ?? []
    const unknown = wordsOf(typed, line, known).filter((each) => !/^(vault|kube-.+)$/.test(each))
    return (flag === undefined ? [] : unknown).map((each) => {
      const add = each === own[i + 1] ? `${flag} ${each}=-n vault` : `${each}=vault`
      return lacks(line, `namespace ${each}`, add)
    })
  })
  if (!own.some((word) => TAKES_POD.test(word))) return namespaces
  const names = own.flatMap((word) => wordsOf(word, line, known))
  const pods = names.flatMap((each) => {
    const [, disk = '', team = 'vault', number = ''] = POD.exec(each) ?? []
    if (/^(vault|openbao)$/.test(team) && !/^[3-9]/.test(number)) return []
    const product = team.includes('bao') ? 'openbao' : 'vault'
    const ours = /^\d/.test(number) ? Number(number) % 3 : number
    const theirs = `${disk}${team}-${number}`
    return lacks(line, theirs, `${theirs}=${disk}${product}-${ours}`)
  })
  return [...namespaces, ...pods]
}

const addressesIn = (text: string) => [
  ...search(text, /https?:\/\/([^\s/:"'`]+)(?=:820\d|\/v1\/)/g),
  ...search(text, /VAULT_ADDR=["']?https?:\/\/([^\s/:"'`]+)/g),
]

/** The hosts on which somebody types or to which files are copied. */
const loginsIn = ({ host: own }: Step, { commands }: Script) =>
  commands.flatMap(innermost).flatMap(({ name, line, host, words }) => {
    const isCopy = /^(scp|rsync)$/.test(name)
    const remote = words.flatMap((word) => /^(?:.*@)?([\w.$-]+):/.exec(word)?.[1] ?? [])
    const hosts = host === undefined ? (own?.split(' ') ?? []) : [host]
    return [...hosts, ...(isCopy ? remote : [])].map((node) => ({ line, name: node }))
  })

const isHost = (name: string): boolean => ['', 'down', ...MACHINES, ...ADDRESSES].includes(name)

/** `srv-$n.example.com`, `$node`, `${nodes[0]}`. */
const COMPOSED = /^([\w.-]*)(\$\{?\w+(?:\[.*?\])?\}?)(\..+)?$/

/** Lines of `values.env` replace what the procedure has, such as `srv-$n`, not what bash makes of it. */
function needsOfHost(name: string, line: number, known: Known): readonly Need[] {
  if (known.on !== undefined) return [] // it is the name of a Service
  const numbers = ({ length }: readonly string[]) =>
    `{1..${Math.min(length, FIRST_REGION.nodes.length)}}`
  const [, start, variable = '', domain] = COMPOSED.exec(name) ?? []
  if (start === undefined) {
    const names = expand(name)
    const ours = names.length > 1 ? `vault-${numbers(names)}` : guessHost(name, known.nodes)
    const unknown = names.find((each) => !isHost(each))
    const isKnown = unknown === undefined || /[$`]/.test(name) // only a run can tell
    return isKnown ? [] : [lacks(line, `host ${unknown}`, `${name}=${ours}`)]
  }
  const ofDomain = domain === undefined ? [] : [lacks(line, `domain ${domain}`, `${domain}=`)]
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
    ...(start === 'vault-' ? [] : [lacks(line, host, `${start}${variable}=vault-${variable}`)]),
    ...(areHosts('vault-') ? [] : [lacks(line, host, `${words.join(' ')}=${numbers(values)}`)]),
    ...ofDomain,
  ]
}

const needsOfBuckets = (text: string, known: Known): readonly Need[] =>
  search(text, /(?:s3:\/\/|--bucket[= ]["']?)([^\s/"'`;|)]+)/g).flatMap(({ line, name }) =>
    wordsOf(name, line, known)
      .filter((bucket) => ![DEFAULT_NAMES.bucket, replicaOf(DEFAULT_NAMES.bucket)].includes(bucket))
      .map((bucket) => lacks(line, `bucket ${bucket}`, `${bucket}=${DEFAULT_NAMES.bucket}`)),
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
function guessHost(host: string, nodes: readonly string[]): string {
  const [, end] = /^[a-z][\w-]*?(\d|[-_][a-c])(?:\.|$)/i.exec(host) ?? []
  if (end === undefined && !nodes.includes(host)) return DEFAULT_NAMES.hostname
  const number =
    end === undefined
      ? nodes.indexOf(host) + 1
      : Number(end) || end.toLowerCase().charCodeAt(1) - 96
  return FIRST_REGION.nodes[number - 1] ?? 'vault-1'
}
