import { existsSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { replicaOf } from '../../aws/aws.ts'
import { innermost, readBash, type ShellCommand, type Variable } from '../bash.ts'
import { procedureNames } from '../built-in.ts'
import { ENVIRONMENT } from '../lint.ts'
import { addressesOf } from '../names.ts'
import type { Step } from '../procedure.ts'
import { missingOn, PROGRAMS } from '../programs.ts'
import { applySubstitutions } from '../substitutions.ts'
import { type Context, type Finding, keysOf } from './findings.ts'
import { withoutPlaceholders } from './read-lines.ts'
import { PLACEHOLDER } from './rules.ts'

/** A command as it will run, with its line in the file. `all`: its name and words, with known variables. */
export type Call = ShellCommand & { readonly step: Step; readonly all: string }

/** The steps as the shell will get them. Empty lines in front give each line the number that it has in the file. */
export function readCalls(steps: readonly Step[], { runbook }: Context) {
  const scripts = steps.map((step) => {
    const { executed } = applySubstitutions(step.blocks.join('\n'), runbook.substitutions)
    const text = '\n'.repeat(step.line - 1) + executed
    return { step, text, ...readBash(withoutPlaceholders(text)) }
  })
  const variables = [
    ...Object.entries(runbook.shell.environment).map(([name, value]) => ({
      name,
      line: 0,
      values: [value],
    })),
    ...scripts.flatMap(({ assigned }) => assigned),
  ]
  const calls = scripts.flatMap(({ step, commands }) =>
    commands.flatMap(innermost).flatMap((command): readonly Call[] => {
      const texts = expand([command.name, ...command.words].join(' '), command.line, variables)
      return texts.map((all) => ({ ...command, step, all }))
    }),
  )
  return { scripts, variables, calls }
}

/** A text for each value that the procedure has given to its variables. Others stay as they are. */
export function expand(
  text: string,
  line: number,
  variables: readonly Variable[],
): readonly string[] {
  const [last] = variables
    .filter(({ name, line: at }) => at <= line && referenceTo(name).test(text))
    .toReversed()
  if (last === undefined) return [text]
  const others = variables.filter(({ name }) => name !== last.name)
  const texts = last.values
    .slice(0, 5)
    .map((value) => text.replace(referenceTo(last.name), () => value))
  return (texts.length > 0 ? texts : [text])
    .flatMap((each) => expand(each, line, others))
    .slice(0, 25)
}

const referenceTo = (name: string): RegExp => {
  const escaped = RegExp.escape(name)
  return new RegExp(String.raw`\$(${escaped}\b|\{${escaped}(\[@\])?\})`, 'g')
}

/** A substitution whose value only the user knows. */
const substitute = (line: number, says: string, text: string, value = 'COMMAND'): Finding => {
  return {
    line,
    says,
    stops: true,
    entry: { keys: ['runbook', 'substitutions', text], value, isOpen: true },
  }
}

/** What the steps need and the sandbox lacks: values, variables, programs, scripts, secrets, a bucket. */
export function findNeeds(steps: readonly Step[], context: Context): readonly Finding[] {
  const { scripts, variables, calls } = readCalls(steps, context)
  const functions = scripts.flatMap((script) => [...script.functions])
  const isSet = (name: string) =>
    ENVIRONMENT.includes(name) || variables.some((each) => each.name === name)
  const ofScripts = scripts.flatMap(({ text, problem, used }) => {
    const lineAt = (index: number) => text.slice(0, index).split('\n').length
    const code = text.replaceAll(/(?<=^|\s)#.*/g, (comment) => ' '.repeat(comment.length))
    const placeholders = [...code.matchAll(PLACEHOLDER)].map(({ 0: found, index }) => {
      return findValue(found, lineAt(index), code.split('\n')[lineAt(index) - 1] ?? '', calls)
    })
    const unset = [...used]
      .filter((name) => !isSet(name))
      .map((name): Finding => {
        const line = lineAt(Math.max(0, text.search(new RegExp(`\\$\\{?${name}\\b`))))
        const entry = { keys: ['runbook', 'environment', name], value: 'VALUE', isOpen: true }
        return { line, says: `$${name} is not set`, stops: true, entry }
      })
    const unread = problem
      ? [{ line: problem.line, says: `bash cannot read it: ${problem.why}`, stops: true }]
      : []
    return [...placeholders, ...unset, ...unread]
  })
  const ofCalls = calls.flatMap((call, i) => {
    const earlier = calls.slice(0, i)
    const program = functions.includes(call.name)
      ? []
      : findProgram(call, scripts.map(({ text }) => text).join('\n'), context)
    // Other procedures may run against the user's own snapshots.
    if (!procedureNames().includes(context.name ?? '')) return program
    const address = variables.some(({ name }) => /^(VAULT|BAO)_ADDR$/.test(name))
    return [
      ...program,
      ...findSecret(call, earlier, context),
      ...findBucket(call, context),
      ...findAddress(call, context),
      ...(address ? [] : findNode(call, context)),
    ]
  })
  return [...ofScripts, ...ofCalls]
}

/** The secret that a placeholder stands for, by its words and by its place in the procedure. */
function findValue(
  placeholder: string,
  line: number,
  text: string,
  calls: readonly Call[],
): Finding {
  const isToken = /token/i.test(placeholder)
  if (!isToken && !/operator (unseal|rekey|generate-root)/.test(text)) {
    return substitute(line, `${placeholder} has no value`, placeholder, 'VALUE')
  }
  const isOld = /original|old|existing/i.test(placeholder)
  const isNew = /new|initial|temp|above/i.test(placeholder) || (!isOld && isAfterInit(line, calls))
  const [number] = /\d+/.exec(placeholder) ?? []
  const age = isNew ? 'new-' : ''
  const key = number ? `${age}key-share-${number}` : `next-${age}key-share`
  const of = isNew ? 'that the procedure has made' : 'of the original cluster'
  const says = `${placeholder} has no value. It seems to be ${isToken ? 'the root token' : 'a key share'} ${of}; check that`
  const value = `$(drill-secret ${isToken ? `${age}root-token` : key})`
  return {
    line,
    says,
    stops: true,
    entry: { keys: ['runbook', 'substitutions', placeholder], value },
  }
}

/** Whether the server has the keys of a new `init` at this line, and not yet those of a snapshot. */
export const isAfterInit = (line: number, calls: readonly Call[]): boolean =>
  calls
    .findLast((call) => call.line < line && /operator init|snapshot restore/.test(call.all))
    ?.all.includes('operator init') ?? false

/** @param procedure the text of all steps */
function findProgram(
  { name, words, line, text }: Call,
  procedure: string,
  { source, on }: Context,
): readonly Finding[] {
  const [script = name] = /^(bash|sh|source|\.|python3)$/.test(name) ? words.slice(0, 1) : []
  if (/[$`]|^-/.test(script) || (/^kubectl /.test(text) && name !== 'kubectl')) return []
  if (script.includes('/') || script !== name) {
    const isBeside =
      !script.startsWith('/') &&
      existsSync(join(dirname(source.path), script.replace('~/runbook/', '')))
    const isMade = new RegExp(
      `(>|\\b(tee|cp|mv|cd|install|-o)\\b.*) ?\\S*${RegExp.escape(basename(script))}`,
    ).test(procedure)
    if (isBeside || isMade || PROGRAMS.has(basename(script))) return []
    const says = `there is no script ${script}. Files beside the procedure are in ~/runbook`
    return [substitute(line, says, script, `~/runbook/${basename(script)}`)]
  }
  if (PROGRAMS.has(name) && !missingOn(on).includes(name)) return []
  const there = PROGRAMS.has(name) ? `. It is there ${on ? 'without' : 'with'} --on kubernetes` : ''
  return [substitute(line, `the sandbox has no "${name}"${there}`, text)]
}

const KV =
  /^(?:vault|bao) (?:kv )?(get|read|put|write)(?: -(?:(?:mount|field|format|version) \S+|\S+))* ([\w@./-]+)(?: |$)/

function secretOf({ all }: Call): { readonly path: string; readonly isRead: boolean } | undefined {
  const [, verb = '', path = ''] = KV.exec(all) ?? []
  const [, mount] = / -mount[= ](\S+)/.exec(all) ?? []
  const isKv = / kv /.test(all) || path.includes('/data/')
  if (!verb || !isKv) return undefined
  const full = mount ? `${mount}/${path}` : / kv /.test(all) ? path : path.replace('/data/', '/')
  return { path: full, isRead: verb === 'get' || verb === 'read' }
}

function findSecret(
  call: Call,
  earlier: readonly Call[],
  { runbook }: Context,
): readonly Finding[] {
  const { path = '', isRead } = secretOf(call) ?? {}
  const isWritten = earlier.map(secretOf).some((each) => each?.path === path && !each.isRead)
  if (!isRead || isWritten || runbook.seededPaths.includes(path)) return []
  const [, field = 'value'] = /-field[= ](\S+)/.exec(call.all) ?? []
  const says = `the sandbox has no secret ${path}. Add it if your cluster has it`
  return [
    {
      line: call.line,
      says,
      stops: true,
      entry: { keys: ['server', 'secrets', path], value: { [field]: 'test' } },
    },
  ]
}

function findBucket({ all, line }: Call, { runbook: { names } }: Context): readonly Finding[] {
  const [, bucket] =
    /(?:s3:\/\/|--bucket[= ]|^aws s3 ls )([a-z\d][a-z\d.-]+)(?:[/ ]|$)/.exec(all) ?? []
  if (bucket === undefined || [names.bucket, replicaOf(names.bucket)].includes(bucket)) return []
  const says = `the project's bucket is ${names.bucket}, not ${bucket}. Check which one is right`
  return [
    { line, says, stops: true, entry: { keys: ['backups', 'location'], value: `s3://${bucket}/` } },
  ]
}

/** The addresses of Vault in a command. */
export const urlsIn = ({ all }: Call): readonly URL[] =>
  [
    ...all.matchAll(
      /(?<=_ADDR=|-address[= ]|join )https?:\/\/[\w.:-]+(?![\w.:$-])|https?:\/\/[\w.:-]+(?=\/v1\b)/g,
    ),
  ].flatMap(([url]) => URL.parse(url) ?? [])

/** In Kubernetes, the names are those of Services. */
const findAddress = (call: Call, { runbook, on }: Context): readonly Finding[] =>
  urlsIn(call)
    .filter(({ hostname }) => on === undefined && !addressesOf(runbook.names).includes(hostname))
    .map(({ hostname }) => {
      return {
        line: call.line,
        says: `${hostname} is neither in site.hosts nor site.address`,
        stops: true,
      }
    })

/** The load balancer sends no request to a sealed node. */
function findNode({ all, line, host, step }: Call, context: Context): readonly Finding[] {
  const isDeclared =
    host ??
    step.host ??
    context.on ??
    context.source.steps?.[step.title]?.hosts ??
    context.source.hosts
  if (isDeclared || !/^(vault|bao) operator unseal(?!.* -address)/.test(all)) return []
  const says =
    'the procedure does not say which nodes it unseals. "down" is each node that does not serve'
  return [{ line, says, stops: true, entry: { keys: keysOf(context, 'hosts'), value: 'down' } }]
}
