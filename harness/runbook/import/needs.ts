import { existsSync } from 'node:fs'
import { basename } from 'node:path'
import { nameReplicaBucket } from '../../cluster/aws/aws.ts'
import { listSandboxAddresses } from '../../cluster/regions.ts'
import { INPUT_LIMITS } from '../../lib/input-limits.ts'
import { readBash, type ShellCommand, unwrapCommand, type Variable } from '../bash.ts'
import { resolveScriptPath } from '../files.decide.ts'
import { readIfFile, readProcedureTexts } from '../files.ts'
import { adviseProgram } from '../hints.ts'
import { ENVIRONMENT } from '../lint.ts'
import type { Procedure, ProcedureStep, ShellSettings } from '../procedure.ts'
import { hasNeed, hasRole } from '../procedure-table.ts'
import { findOtherPlatform, hasLogins, PROGRAMS } from '../programs.ts'
import { findLookalikes } from '../scripts.ts'
import { listSetupTexts } from '../setup-script.ts'
import { applySubstitutions } from '../substitutions.ts'
import { SNAPSHOT_CHECKS, type UserRunbook } from '../user-runbook.ts'
import {
  buildProcedureKeys,
  type ImportContext,
  type ImportFinding,
  requireEntry,
} from './findings.ts'
import { replacePlaceholders } from './read-lines.ts'
import { findReplacedNames } from './replaced-names.ts'
import { PLACEHOLDER } from './rules.ts'
import { createNewTokenTest } from './stand-in.ts'

/** A command after substitution. `all` is its command line, with known variables expanded. */
export type ExpandedCommand<Step = ProcedureStep> = ShellCommand & {
  readonly step: Step
  readonly all: string
}

/** Parses the steps after substitution. The lines of the result are those of the file. */
export function readCalls<Step extends Pick<ProcedureStep, 'line' | 'blocks'>>(
  steps: readonly Step[],
  {
    runbook,
  }: {
    readonly runbook: Pick<UserRunbook, 'substitutions'> & {
      shell: Pick<ShellSettings, 'environment'>
    }
  },
) {
  const scripts = steps.map((step) => {
    const { executed } = applySubstitutions(step.blocks.join('\n'), runbook.substitutions)
    const { problem, commands, assigned, ...names } = readBash(replacePlaceholders(executed))
    const inFile = <Item extends { line: number }>(item: Item): Item => {
      return { ...item, line: item.line + step.line - 1 }
    }
    return {
      ...names,
      step,
      text: executed,
      problem: problem && inFile(problem),
      commands: commands.map(inFile),
      assigned: assigned.map(inFile),
    }
  })
  const given = Object.entries(runbook.shell.environment)
  const variables = [
    ...given.map(([name, value]) => ({ name, line: 0, values: [value] })),
    ...scripts.flatMap(({ assigned }) => assigned),
  ]
  const byName = new Map<string, Assignment[]>()
  let order = 0
  const assign = ({ name, values }: Pick<Variable, 'name' | 'values'>) => {
    if (!byName.has(name)) byName.set(name, [])
    byName.get(name)?.push({ name, values, order: order++ })
  }
  for (const [name, value] of given) assign({ name, values: [value] })
  const calls = scripts.flatMap(({ step, commands, assigned }) =>
    // An assignment is in effect from its own line on.
    [...assigned, ...commands.flatMap(unwrapCommand)]
      .sort((a, b) => a.line - b.line)
      .flatMap((each): readonly ExpandedCommand<Step>[] => {
        if ('words' in each) return expandAll(each, byName).map((all) => ({ ...each, step, all }))
        assign(each)
        return []
      }),
  )
  return { scripts, variables, calls }
}

type Assignment = Pick<Variable, 'name' | 'values'> & { readonly order: number }

/** Expands the last assignment first, because its value may refer to earlier ones. */
function expandAll(
  command: ShellCommand,
  byName: ReadonlyMap<string, readonly Assignment[]>,
): readonly string[] {
  let texts: readonly string[] = [[command.name, ...command.words].join(' ')]
  let before = Number.POSITIVE_INFINITY
  const isInEffect = ({ order }: Assignment) => order < before
  const maxLength = (texts[0]?.length ?? 0) + MAX_GROWTH
  for (let depth = 0; depth < INPUT_LIMITS.nesting; depth++) {
    const [last] = [...new Set(listReferences(texts.join(' ')))]
      .flatMap((name) => byName.get(name)?.findLast(isInEffect) ?? [])
      .toSorted((a, b) => b.order - a.order)
    if (last === undefined || texts.some(({ length }) => length > maxLength)) break
    texts = expand(texts, last)
    before = last.order
  }
  return texts
}

/** Each `a=$a$a` doubles a command. Past this many characters, its other variables stay unknown. */
const MAX_GROWTH = 2000
const MAX_VARIANTS = 25

const listReferences = (text: string): readonly string[] => text.match(/(?<=\$\{?)\w+/g) ?? []

/** Expands a variable to each of its possible values. `$0` stands for an unknown value. */
function expand(
  texts: readonly string[],
  { name, values }: Pick<Variable, 'name' | 'values'>,
): readonly string[] {
  const reference = new RegExp(`\\$(${RegExp.escape(name)}\\b|\\{${RegExp.escape(name)}\\})`, 'g')
  const expanded = (values.length > 0 ? values.slice(0, MAX_VARIANTS) : ['$0']).flatMap((value) =>
    texts.map((text) => text.replaceAll(reference, () => value)),
  )
  return [...new Set(expanded)].slice(0, MAX_VARIANTS)
}

/**
 * Reports the values, variables, programs, scripts, secrets and names that the sandbox lacks.
 * @param folder the folder in which the commands begin
 */
export function findNeeds(
  steps: readonly ProcedureStep[],
  folder: string,
  context: ImportContext,
): readonly ImportFinding[] {
  const { scripts, variables, calls } = readCalls(steps, context)
  const sourced = calls.filter(({ name }) => /^(\.|source|eval)$/.test(name))
  const included = sourced.flatMap(({ words: [file = ''] }) => {
    const text = readIfFile(resolveScriptPath(folder, file))
    return text === undefined ? [] : readBash(text)
  })
  const assigned = [...variables, ...included.flatMap((script) => script.assigned)]
  const known = new Set([...ENVIRONMENT, ...assigned.map(({ name }) => name)])
  const needsNewToken = createNewTokenTest(calls)
  const leads = new Map(steps.map((step, i) => [step, steps[i - 1]?.text]))
  const ofScripts = scripts.flatMap(({ step, text, problem, used }): readonly ImportFinding[] => {
    const lines = text.replaceAll(/(?<=^|\s)#.*/g, '').split('\n')
    const lead = leads.get(step)
    const placeholders = lines.flatMap((each, i) =>
      findPlaceholders(each, step.line + i, needsNewToken(step.line + i), lead),
    )
    const uses = lines.flatMap((each, i) => listReferences(each).map((name) => [name, i] as const))
    const firstUses = new Map(uses.reverse())
    const unset = [...used.difference(known)].flatMap((name) => {
      const line = step.line + (firstUses.get(name) ?? 0)
      const source = sourced.findLast((each) => each.line <= line)
      if (source === undefined) return askForValue(name, line, 'environment')
      return { line, says: `$${name} is not set, unless line ${source.line} sets it` }
    })
    const unread = problem && { line: problem.line, says: `Bash syntax error: ${problem.why}` }
    return [...placeholders, ...unset, ...(unread ? [{ ...unread, stops: true }] : [])]
  })
  // Such a character may be the cause of any other finding.
  const lookalikes = scripts.flatMap(({ step, text }) =>
    findLookalikes(text).map(({ line, says }) => {
      return { line: step.line + line - 1, says, isLikelyToStop: true }
    }),
  )
  const making = [...scripts.map(({ text }) => text), ...listSetupTexts(context.runbook)]
    .flatMap((text) => text.split('\n'))
    .filter((line) => MAKES.test(line))
  const functions = new Set([...scripts, ...included].flatMap((script) => [...script.functions]))
  const ofPrograms = calls
    .filter(({ name }) => !functions.has(name))
    .flatMap(
      (call) => checkPlaybook(call, calls, folder) ?? checkProgram(call, making, folder, context),
    )
  // A file without a name may run on a real snapshot too, where the sandbox's names do not apply.
  const inSandbox = context.name === undefined || context.name === SNAPSHOT_CHECKS ? [] : calls
  const hasAddress = variables.some(({ name }) => /^(VAULT|BAO)_ADDR$/.test(name))
  const written = new Set<string>()
  const replaced = inSandbox.length > 0 ? findReplacedNames(steps, context) : []
  const isReplaced = (host?: string) => replaced.some(({ entry }) => entry?.keys[2] === host)
  const ofNames = inSandbox.flatMap((call) => {
    const findings = [
      ...checkSecret(call, written, context),
      ...checkBucket(call, context),
      ...checkAddress(call, context).filter(({ says }) => !isReplaced(says.split(' ')[0])),
      ...checkIps(call).filter(({ entry }) => !isReplaced(entry?.keys[2])),
      ...(hasAddress ? [] : checkUnsealHost(call, context)),
    ]
    if (/ (put|write) /.test(call.all)) for (const path of listPaths(call.all)) written.add(path)
    return findings
  })
  return [...lookalikes, ...ofPrograms, ...ofScripts, ...replaced, ...ofNames]
}

/** Matches the token with which the servers reach their transit seal. */
const SEAL_TOKEN = /(seal|transit)[ _-]token/i

/**
 * Asks for the value of each placeholder in a line.
 * @param lead the text of the manual step before the line's step
 */
export const findPlaceholders = (
  text: string,
  line: number,
  needsNewToken = false,
  lead = '',
): readonly ImportFinding[] =>
  [...text.matchAll(PLACEHOLDER)].flatMap(({ 0: found, index }) => {
    const before = text.slice(Math.max(0, index - 200), index)
    const isToken = /token/i.test(found) && !FOREIGN.test(found)
    const isSetting = isToken && !/root/i.test(found) && /^\s*\w+=["']?$/.test(before)
    if (SEAL_TOKEN.test(found) || (isSetting && SEAL_TOKEN.test(lead))) {
      const says = `${found} has no value. The sandbox's seal has its token already. If the line only shows the content of a file, declare it as "skip" in "lines" instead`
      return requireEntry(line, says, ['runbook', 'substitutions', found], 'VALUE')
    }
    const [, names] = BY_POSITION.find(([pattern]) => pattern.test(before)) ?? []
    const isWhole = /^(["'\s]|$)/.test(text.slice(index + found.length))
    // `transit/keys/<key>` is the name of a key, and no key share.
    const isName =
      before.endsWith('/') && /key|share|token/i.test(found) && !/snap|backup/i.test(found)
    const tokens = isToken && needsNewToken ? NEW_TOKEN_FIRST : undefined
    const fitting = (isWhole ? names : undefined) ?? (isName ? [] : tokens)
    return askForValue(found, line, 'substitutions', fitting)
  })

/** The named values that fit after a text, whatever the placeholder is called. */
const BY_POSITION: readonly (readonly [RegExp, readonly string[]])[] = [
  [/\bs3:\/\/[^\s/]+\/(\S+\/)?$/, ['snapshot-key', 'snapshot-name']],
  [/\bsnapshot restore( -\S+)* ["']?$/, ['snapshot-file', 'snapshot-name']],
]

/** Matches the name of a value that is not Vault's. */
const FOREIGN = /kms|aws|ssh|pem|gpg|bucket|dir|s3.?key/i
const NEW_TOKEN_FIRST = ['new-root-token', 'root-token']

/** The named values that a placeholder or a variable may stand for. The first match wins. */
const LIKELY_VALUES: readonly (readonly [RegExp, readonly string[]])[] = [
  [FOREIGN, []],
  [/(temp|new|init).*token/i, NEW_TOKEN_FIRST],
  [/token/i, ['root-token', 'new-root-token']],
  [/snap|backup|YYYY|path\/to/i, ['snapshot-name', 'snapshot-file', 'snapshot']],
  [/key|share/i, ['next-key-share', 'next-new-key-share']],
  [/surviv|remaining/i, ['survivor', 'survivor-id']],
  [/(node|peer|server).?id/i, ['failed-node-id', 'survivor-id']],
  [/leader|active/i, ['leader']],
  [/failed|dead|lost/i, ['failed-node']],
  [/secret|tenant/i, ['deleted-secret']],
]

/** Asks the user for a value. It is never guessed, because a drill must expose a wrong key. */
function askForValue(
  text: string,
  line: number,
  key: 'substitutions' | 'environment',
  fitting?: readonly string[],
) {
  const lacks = key === 'environment' ? `$${text} is not set` : `${text} has no value`
  const names = fitting ?? LIKELY_VALUES.find(([pattern]) => pattern.test(text))?.[1] ?? []
  // A variable is set before the first step, when there are no new keys yet.
  const choices = names
    .filter((name) => key === 'substitutions' || !name.includes('new-'))
    .map((name) => `$(drill-value ${name})`)
    .join(' | ')
  return requireEntry(line, lacks, ['runbook', key, text], choices || 'VALUE')
}

const PROVISIONS = /^[^#\n]*\b(terraform|tofu|lib\.sh)\b/m

/** Reports a procedure for lost hosts that provisions no new ones, or uses a host before that. */
export function findMissingHosts(
  procedure: Procedure,
  context: ImportContext,
): readonly ImportFinding[] {
  const { name = '', runbook, operator } = context
  const isForLostHosts = hasNeed(name, 'new-hosts') && procedure.isFreeForm
  if (!isForLostHosts || runbook.replacesHosts || !hasLogins(operator)) return []
  const { executed } = applySubstitutions(
    readProcedureTexts(procedure).join('\n'),
    runbook.substitutions,
  )
  if (PROVISIONS.test(executed)) return findStepsOnLostHosts(procedure, context)
  const says = `hosts are lost before ${name}, and no step provisions new ones. Do they come back by themselves, with empty disks? Answer "stopped" if their servers do not start by themselves. If they do not come back, give a step "commands: terraform apply -auto-approve"`
  return requireEntry(procedure.steps[0]?.line ?? 1, says, ['site', 'replaces-hosts'], true)
}

/** Reports the steps that would run on a lost host, up to the step that provisions new hosts. */
function findStepsOnLostHosts({ steps }: Procedure, context: ImportContext) {
  const last = steps.findIndex(({ blocks }) =>
    PROVISIONS.test(applySubstitutions(blocks.join('\n'), context.runbook.substitutions).executed),
  )
  const areAllLost = hasRole(context.name, 'restore')
  return steps.slice(0, last + 1).flatMap(({ title, line, host, blocks }) => {
    if (blocks.length === 0 || !(host === 'down' || (host && areAllLost))) return []
    const says = `"${title}" runs on a host that is lost at that point. Where do you run it?`
    const keys = buildProcedureKeys(context, 'steps', title, 'hosts')
    return requireEntry(line, says, keys, 'operator')
  })
}

/** Reports a playbook that is not in the project, unless the procedure may get it from elsewhere. */
function checkPlaybook(
  { name, words, line, text }: ExpandedCommand,
  calls: readonly ExpandedCommand[],
  folder: string,
) {
  const playbooks =
    name === 'ansible-playbook' ? words.filter((each) => /^\w[\w./-]*\.ya?ml$/.test(each)) : []
  const mayExist = (file: string) =>
    existsSync(resolveScriptPath(folder, file)) ||
    calls.some((each) => each.line < line && (each.name === 'cd' || each.text.includes(file)))
  if (playbooks.length === 0 || playbooks.some(mayExist)) return undefined
  const says = `the project has no playbook ${playbooks.at(-1)}. Add it, or replace the command. If it only sets up new hosts, "true" skips it`
  return requireEntry(line, says, ['runbook', 'substitutions', text], 'COMMAND')
}

/** What may create a file, if the file's name follows. */
const MAKES = />|\b(tee|cp|mv|ln|cd|install|-o)\b.*/

/** Reports a program or script that the sandbox lacks. `making` has the lines that match `MAKES`. */
function checkProgram(
  { name, words, line, text, step }: ExpandedCommand,
  making: readonly string[],
  folder: string,
  { runbook, operator }: ImportContext,
) {
  const [lookalike] = findLookalikes(name)
  if (lookalike) return [{ line, says: lookalike.says, stops: true }]
  const [script = name] = /^(bash|sh|source|\.|python3)$/.test(name) ? words.slice(0, 1) : []
  if (/[$`]|^-/.test(script) || (/^kubectl /.test(text) && name !== 'kubectl')) return []
  const file = basename(script)
  const isMade = (before: string) => {
    const makes = new RegExp(`(${MAKES.source}) ?\\S*${before}${RegExp.escape(file)}`)
    return making.some((each) => each.includes(file) && makes.test(each))
  }
  if (script.includes('/') || script !== name) {
    const isBeside = !script.startsWith('/') && existsSync(resolveScriptPath(folder, script))
    if (isBeside || PROGRAMS.has(file) || isMade('')) return []
    const says = `there is no script ${script}. Relative paths begin in the project's folder`
    return requireEntry(line, says, ['runbook', 'substitutions', script], 'PATH')
  }
  const other = findOtherPlatform(name, operator)
  // The programs of the project's packages are known only during the run.
  if (other === undefined && (PROGRAMS.has(name) || runbook.tools.length > 0)) return []
  if (isMade('bin/')) return []
  if (name.startsWith('ansible')) {
    const entry = { keys: ['runbook', 'tools'], value: ['ansible-core'] }
    return [{ line, says: `"${name}" needs a package in the sandbox`, stops: true, entry }]
  }
  const there = other
    ? `. A target with ${other} has it; choose one with --on`
    : `. ${adviseProgram(name)}`
  const says = `the sandbox has no "${name}"${there}`
  // A substitution matches the text as written, in which `text` may have had placeholders.
  const block = step.blocks.join('\n')
  const written = block.includes(text) ? text : block.split('\n')[line - step.line]?.trim()
  return requireEntry(line, says, ['runbook', 'substitutions', written || text], 'COMMAND')
}

const KV =
  /^(?:vault|bao) kv (get|put)(?: -(?:(?:mount|field|format|version) \S+|\S+))* ([\w@./-]+)(?: |$)/

/** Lists each path of a command, and its ends: `-mount=secret a` reads `secret/a`. */
const listPaths = (command: string): readonly string[] =>
  [...command.matchAll(/(?<![\w@.-])(?=([\w@./-]{1,500}))/g)].map(([, path = '']) => path)

/** @param written the paths in earlier commands that write */
function checkSecret(
  { all, line }: ExpandedCommand,
  written: ReadonlySet<string>,
  { runbook }: ImportContext,
) {
  const [, verb, name = ''] = KV.exec(all) ?? []
  const [, mount] = / -mount[= ](\S+)/.exec(all) ?? []
  const path = mount ? `${mount}/${name}` : name
  if (verb !== 'get' || Object.hasOwn(runbook.seeded, path)) return []
  // `runbook.setup` may write a secret in many ways, so with it only the run can tell.
  if (written.has(name) || runbook.setup) return []
  const [, field = 'value'] = /-field[= ](\S+)/.exec(all) ?? []
  const says = `the sandbox has no secret ${path}. Add it if your cluster has it`
  return requireEntry(line, says, ['server', 'secrets', path], { [field]: 'test' })
}

function checkBucket({ all, line }: ExpandedCommand, { runbook: { names } }: ImportContext) {
  const [, bucket] =
    /(?:s3:\/\/|--bucket[= ]|^aws s3 ls )([a-z\d][a-z\d.-]+)(?:[/ ]|$)/.exec(all) ?? []
  if (bucket === undefined || [names.bucket, nameReplicaBucket(names.bucket)].includes(bucket))
    return []
  const says = `the project's bucket is ${names.bucket}, not ${bucket}. Check which one is right`
  return requireEntry(line, says, ['backups', 'location'], `s3://${bucket}/`)
}

const VAULT_URL =
  /(?<=_ADDR=["']?|-address[= ]|join )https?:\/\/([\w.-]+)(:\d+)?(?![\w.:$-])|https?:\/\/([\w.-]+)(:\d+)?(?=\/v1\b)/g

/** Reports Vault URLs with an unknown host, unless the platform names the nodes (Kubernetes). */
const checkAddress = ({ all, line }: ExpandedCommand, { runbook, operator }: ImportContext) =>
  [...all.matchAll(VAULT_URL)].flatMap(([url]) => {
    const { hostname = '' } = URL.parse(url) ?? {}
    if (!hasLogins(operator) || listSandboxAddresses(runbook.names).includes(hostname)) return []
    if (hostname.match(PRIVATE_IP)) return []
    const says = `${hostname} is neither in site.hosts nor site.address`
    return requireEntry(line, says, ['site', 'address'], url)
  })

const PRIVATE_IP = /\b(10\.\d+|192\.168|172\.(1[6-9]|2\d|3[01]))\.\d+\.\d+\b(?!\/\d)/g

/** Asks which host each private IP address stands for, because the sandbox has its own addresses. */
const checkIps = ({ all, line, step: { login } }: ExpandedCommand) =>
  [{ text: all, line }, ...(login ? [login] : [])].flatMap((each) =>
    (each.text.match(PRIVATE_IP) ?? []).flatMap((ip) =>
      requireEntry(
        each.line,
        `the sandbox has no address ${ip}. Which of site.hosts has it?`,
        ['runbook', 'substitutions', ip],
        'HOST',
      ),
    ),
  )

/** Reports an unseal command that names no node: the load balancer skips sealed nodes. */
function checkUnsealHost({ all, line, host, step }: ExpandedCommand, context: ImportContext) {
  const { source, operator } = context
  const isDeclared = host ?? step.host ?? source.steps?.[step.title]?.hosts ?? source.hosts
  const isUnseal = /^(vault|bao) operator unseal(?!.* -address)/.test(all)
  if (!isUnseal || isDeclared || !hasLogins(operator)) return []
  const says =
    'the procedure does not say which nodes it unseals. Use "down" for all unavailable nodes'
  return requireEntry(line, says, buildProcedureKeys(context, 'hosts'), 'down')
}

/** Asks on which nodes a backup job runs, if it addresses the server of its own host. */
export function findJobHosts(script: string, context: ImportContext): readonly ImportFinding[] {
  const { name, source, runbook, operator } = context
  const isLocal =
    /^[^#\n]*https?:\/\/(127\.0\.0\.1|localhost|\$\(hostname|\$HOSTNAME)\b(?![^\s"']*\})/m.test(
      script,
    )
  if (!isLocal || !hasRole(name, 'backup') || source.hosts || !hasLogins(operator)) return []
  const says = `the job calls the server on its own host. On which nodes does it run? There it runs as ${runbook.names.login}, and lacks the files of the setup: see docs/guides/backup-job.md#run-the-job-on-the-nodes`
  const choices = `${runbook.names.hosts.join(' ')} | ${runbook.names.hosts[0]}`
  return [
    {
      line: 1,
      says,
      entry: { keys: buildProcedureKeys(context, 'hosts'), value: choices, isOpen: true },
    },
  ]
}
