import { count } from '../lib/count.ts'
import { type Explained, joinReason } from '../lib/sentence.ts'
import { formatMs } from '../lib/time.ts'
import { REPLACEMENT_REASONS, type Replacement } from '../spec/replacement.ts'
import { LATER_CHECKS, type LaterCheck } from './record/format.ts'
import type { Substitution } from './record/record.ts'

/**
 * A limitation of a result, such as an assumption or a skipped check. It consists of a code and the
 * data for its message. The fields `text`, `explanation`, `title` and `why` are not stored.
 */
export type Caveat<Code extends CaveatCode = CaveatCode> = {
  [Each in Code]: Readonly<{ code: Each } & Parameters<(typeof CAVEATS)[Each]['describe']>[0]>
}[Code]

export type CaveatCode = keyof typeof CAVEATS

type Rule<Data> = {
  readonly describe: (data: Data) => string
  /** Returns a short phrase that is shown next to the result. */
  readonly headline?: (data: Data) => string
  /** Returns a few words for the one line of a passed drill. The default is the headline. */
  readonly name?: (data: Data) => string
  readonly isRoutine?: (data: Data) => boolean
  /** Returns a sentence that tells the operator how to remove the caveat. An auditor does not get it. */
  readonly advise?: (data: Data) => string
}

/** A caveat that can change the meaning of the verdict. Every output shows it. */
const important = <Data>(
  describe: (data: Data) => string,
  advise?: (data: Data) => string,
): Rule<Data> => ({ describe, ...(advise && { advise }) })

/** Gives an important caveat of a drill its few words. */
const named = <Data>(name: string, rule: Rule<Data>): Rule<Data> => ({ ...rule, name: () => name })

/** An important caveat that also qualifies the result: `Passed (2 mounts not checked)`. */
const gap = <Data>(headline: (data: Data) => string, describe = headline): Rule<Data> => ({
  describe,
  headline,
})

/** A gap whose description is its headline, followed by the reason. */
const explainedGap = <Data>(
  headline: (data: Data) => string,
  explain: (data: Data) => string | false,
): Rule<Data> => gap(headline, (data) => [headline(data), explain(data)].filter(Boolean).join(': '))

/** Defines a minor caveat. Reports show only the number of these until the reader asks for more. */
const routine = <Data>(
  describe: (data: Data) => string,
  isRoutine: (data: Data) => boolean = () => true,
): Rule<Data> => ({ describe, isRoutine })

/** Adds `upgrade`, the new release, for a caveat that applies only to the upgraded server. */
type OnServer<Data> = Data & { upgrade?: string | undefined }
type Unread = OnServer<{ unread: number; stored: number; sample?: number | undefined }>
type SkippedItems = { items: number; stored: number; why: string }
type StatedDoubt = { reason: string; text: string; explanation?: Explained['explanation'] }
type Expected = { expects: 'failover' | 'restore' }
type Listing = { role: string; location: string; files: number; ignored: number; valid: number }

/** Stands beside each result of `run --quick`. */
export const QUICK_RUN = 'quick run: its times are not those of the project'

/** Says that a fault has destroyed these Kubernetes claims. */
export const describeLostBackups = (claims: readonly string[]): string =>
  `the fault destroyed the backups, which were in the ${claims.length > 1 ? 'claims' : 'claim'} ${claims.join(', ')}`

const CAVEATS = {
  // Caveats of any kind of run
  doubt: {
    describe: ({ text, explanation }: StatedDoubt) =>
      explanation?.length ? joinReason({ because: text, explanation }) : text,
    name: ({ text }: StatedDoubt) => text,
  },
  'not-checked': gap<{ what: string; why: string }>(
    ({ what }) => `${what} not checked`,
    ({ what, why }) => `${what} was not checked: ${why}`,
  ),
  'older-format': named(
    'judged without a later check',
    routine<{ check: LaterCheck }>(
      ({ check }) => `the record's format is too old to show ${LATER_CHECKS[check].what}`,
      // Servers of format 2 never ran with another timing than the project's.
      ({ check }) => check === 'raft-timing',
    ),
  ),
  substitution: important(describeSubstitution),
  'judged-from-outside': named(
    'commands inside scripts not checked',
    important<{ programs: readonly string[] }>(({ programs }) =>
      describePrograms(programs.join(', ')),
    ),
  ),
  replacement: routine<Replacement>(
    (each) => tabulateReplacement(each).join('  '),
    ({ reason, untested }) => !untested && !NOTABLE_REPLACEMENTS.includes(reason),
  ),

  // Caveats of drills
  quick: {
    ...gap(
      () => QUICK_RUN,
      () =>
        'a quick run has the fastest Raft timing and a short wait for probes, so it is no evidence',
    ),
    name: () => 'quick run',
    advise: () => 'To measure the times of your project, run the scenario without --quick',
  },
  target: {
    ...important<{ text: string }>(({ text }) => text),
    name: ({ text }: { text: string }) => text.replace(/: .*/, ''),
  },
  'built-in-procedure': named(
    'built-in procedures',
    important<{ name: string; project: string | undefined }>(
      ({ name }) => `your runbook has no procedure for ${name}, so the built-in one runs`,
      ({ name, project }) =>
        `To test your own procedure, add "${name}: FILE.md" to runbook.procedures in ${project}`,
    ),
  ),
  'ssh-not-throttled': named(
    'ssh not throttled',
    important(
      () =>
        'the bandwidth limit applies to aws, vault, curl and kubectl, but not to ssh, scp or a pod, so their transfers may be faster than at your site',
    ),
  ),
  'policies-unused': routine<{ names: readonly string[] }>(
    ({ names }) =>
      `the servers accept your policies ${names.join(', ')}, but no client of the drill uses them, so their rules were not tested`,
  ),
  'built-in-config': named(
    'built-in configuration',
    important<{ multiplier: number; autopilotMs: number | undefined }>(
      ({ multiplier, autopilotMs }) =>
        `the servers use vault-drill's built-in configuration, with performance_multiplier = ${multiplier} (Vault's default${multiplier === 5 ? '' : ' is 5'})${autopilotMs ? ` and autopilot intervals of ${formatMs(autopilotMs)}` : ''}`,
      () =>
        'To test your own configuration, set server.config or targets.kubernetes.values in the project file',
    ),
  ),
  'built-in-telemetry': gap(
    () => 'telemetry settings assumed',
    () =>
      'the servers are assumed to serve metrics without a token, and to set telemetry.disable_hostname; if your real servers do not, your alerts may not fire',
  ),
  'built-in-generate-root': gap(
    () => 'access to generate-root assumed',
    () =>
      'the servers are assumed to allow generate-root without a token; if your real servers require a token, the procedure may fail on them',
  ),
  chart: routine<{ chart: string }>(({ chart }) => `the drill installed your Helm chart ${chart}`),
  'postcondition-not-checked': named(
    'a repair not fully checked',
    important<{ procedure: string; title: string; why: string }>(
      ({ procedure, title, why }) =>
        `after the procedure ${procedure}, the drill could not check that ${title}: ${why}`,
    ),
  ),
  'no-provisioning-time': named(
    'provisioning time not in RTO',
    important(
      () => 'the RTO does not include the provisioning of hosts',
      () => 'To include the time to get new hosts, set site.provisioning-time in the project file',
    ),
  ),
  'rpo-assumed': named(
    'backup schedule assumed',
    important(
      () => 'the RPO assumes the backup schedule of the project file',
      () => '"vault-drill snapshot rpo" measures the RPO of your real backups',
    ),
  ),
  'no-credit': named(
    'the fault would have ended by itself',
    important(
      () =>
        'systemd or Kubernetes could have repaired a fault without the procedure, so the run does not prove that the procedure works',
    ),
  ),
  'fault-healed': gap<{ fault: string; afterMs: number; by: 'vault-drill' | 'the scenario' }>(
    ({ fault, afterMs, by }) => `${by} ended "${fault}" after ${formatMs(afterMs)}`,
    ({ fault, afterMs, by }) =>
      `${by} ended "${fault}" after ${formatMs(afterMs)}, so the run does not show how long your team needs to end that fault`,
  ),
  'procedure-failed': gap<{ procedure: string; number: number }>(
    ({ procedure, number }) => `procedure ${procedure} stopped at its step ${number}`,
    ({ procedure, number }) =>
      `the procedure ${procedure} stopped at its step ${number}, and the scenario continued`,
  ),
  /** `text` is the name of the incident. */
  'recovered-before-repair': gap<{ step: number; text: string }>(
    () => 'the probe passed before the repair',
    ({ text }) =>
      `the probe of "${text}" passed before the repair began, so the run does not prove that the repair works`,
  ),
  'not-restored': gap<{ items: readonly string[] }>(
    ({ items }) => `not restored: ${listFew(items)}`,
  ),
  'came-back-different': gap<{ items: readonly string[] }>(
    ({ items }) => `came back different: ${listFew(items)}`,
  ),
  'k6-exceptions': gap<{ exceptions: number; text: string }>(
    ({ exceptions }) => `${count(exceptions, 'exception')} in the k6 script`,
    ({ exceptions, text }) =>
      `the k6 script threw ${count(exceptions, 'exception')} outside of an outage: ${text}`,
  ),
  'k6-checks': {
    ...gap<{ failures: number; text: string }>(
      ({ text }) => `k6 checks without a threshold failed: ${text}`,
    ),
    advise: () => 'To let failed checks fail the run, add a threshold on "checks" to the script',
  },
  'little-data': named(
    'little data',
    important(
      () => 'the restored Vault was nearly empty, so a real restore may take longer',
      () => 'To test with more data, set "data" in the project file',
    ),
  ),
  'root-token': {
    ...gap(
      () => 'backup taken with the root token',
      () =>
        'the backup ran with the root token, so a wrong policy or an expired token of your backup job would go unnoticed',
    ),
    advise: () => 'To test the token of your job, set runbook.procedures.backup.token',
  },
  'token-expires': gap<{ ttlMs: number; isRenewed: boolean }>(
    ({ ttlMs }) => `backup token expires in ${formatMs(ttlMs)}`,
    ({ ttlMs, isRenewed }) =>
      `the token of the backup job expires in ${formatMs(ttlMs)}, ${isRenewed ? 'before the next backup renews it' : 'and the job does not renew it'}`,
  ),
  'backup-on-node': gap(
    () => 'backup stored only on a Vault node',
    () => 'the backup is stored only on a node, so it does not survive the loss of that node',
  ),
  'backups-lost': gap<{ claims: readonly string[] }>(
    () => 'backups destroyed by the fault',
    ({ claims }) => describeLostBackups(claims),
  ),

  // Caveats about applications
  'application-not-proven': gap<{ name: string }>(
    ({ name }) => `recovery of ${name} not proven`,
    ({ name }) =>
      `the run does not prove that each instance of ${name} can read from Vault after an outage`,
  ),
  'application-not-run': gap<{ name: string; why: string }>(
    ({ name }) => `application ${name} not run`,
    ({ name, why }) => `the application ${name} did not run: ${why}`,
  ),
  'no-application-after-backup': gap(() => 'credentials issued after the backup not tested'),
  'outage-shortened': named(
    'outage shorter than in production',
    important<{ assumedMs: number }>(
      ({ assumedMs }) =>
        `the RTO includes ${formatMs(assumedMs)} of assumed time, such as manual steps, that the drill did not wait for. A real outage is that much longer, so more tokens expire, and applications may recover later`,
      () => 'To wait for the manual steps in real time, use --attended',
    ),
  ),
  'old-credentials': named(
    'credentials predate the backup',
    important<{ names: readonly string[] }>(
      ({ names }) =>
        `the credentials of ${names.join(', ')} were in the backup. A restore loses credentials that were issued after the backup, and this run does not test that case`,
      () =>
        'If your deployment creates new credentials, add a "deploy" script to the application in the project file',
    ),
  ),
  'deployment-stub': named(
    'deployment simulated',
    important(
      () =>
        'the drill simulated your deployment tool with the stand-in command drill-app, so a real deployment may take longer',
    ),
  ),

  // Caveats about backups
  'keys-not-checked': important<{ keys: readonly string[]; why: string }>(
    ({ keys, why }) => `this run has not checked ${keys.join(', ')} of the project file: ${why}`,
  ),
  'secrets-not-read': explainedGap<Unread & { isDenied: boolean }>(
    (data) => `${nameServer(data)}${describeUnread(data)}`,
    ({ isDenied, sample }) => isDenied && `the token may not read ${sample ? 'some of ' : ''}them`,
  ),
  'no-token': gap<Unread>(
    (data) => `${nameServer(data)}${describeUnread(data)}, because the test had no token`,
    (data) =>
      `${nameServer(data)}${describeUnread(data)}, because the test had no token. Mounts and policies were not checked either`,
  ),
  'mounts-not-checked': explainedGap<OnServer<{ mounts: number; why: string }>>(
    (data) => `${nameServer(data)}${count(data.mounts, 'mount')} not checked`,
    ({ why }) => why,
  ),
  'policies-not-checked': explainedGap<OnServer<{ unparsed: number; stored: number }>>(
    (data) => `${nameServer(data)}${data.unparsed} of ${data.stored} policies not checked`,
    () => 'the token may not read them, or they need the release that wrote the snapshot',
  ),
  'project-differs': important<{ key: string; real: string; drilled: string }>(
    ({ real, drilled }) =>
      `the backed-up cluster has ${real}, but the project's drills use ${drilled}`,
    ({ key }) =>
      `To make the drills match that cluster, set ${key === 'data' ? 'the key "data"' : key} in the project file`,
  ),
  'items-not-checked': explainedGap<SkippedItems>(
    (data) => `${countSkipped(data)} not checked`,
    ({ why }) => why,
  ),
  'items-not-compared': explainedGap<SkippedItems>(
    (data) => `${countSkipped(data)} not compared`,
    ({ why }) => why,
  ),
  'no-client-request': {
    ...gap(() => 'the test did not log in or read as your applications do'),
    advise: () =>
      'Add a runbook procedure named check-backup that logs in and reads as your applications do',
  },
  'entrypoint-not-tested': important(
    () =>
      "the test started the new binary directly, so it did not check the image's entrypoint or the privileges of your container",
    () => 'To test the image itself, start one container or pod of the new release in staging',
  ),
  'period-not-covered': gap<{ coveredMs: number; periodMs: number }>(
    ({ coveredMs, periodMs }) =>
      `the snapshots cover only ${formatMs(coveredMs)} of the ${formatMs(periodMs)} to be checked`,
  ),
  'arrival-unknown': gap<{ files: number }>(
    ({ files }) =>
      `${files} snapshots were copied in bulk, so their original upload times are unknown`,
  ),
  'series-stopped': gap<{ pattern: string; ageMs: number }>(
    ({ pattern, ageMs }) =>
      `a backup job may have stopped: the newest snapshot named ${pattern} is ${formatMs(ageMs)} old${pattern.includes('#') ? ' (# stands for a number)' : ''}`,
  ),
  'files-read': important<Listing>(({ role, location, files, ignored, valid }) => {
    const others = ignored > 0 ? ` (not counting ${count(ignored, 'unrelated file')})` : ''
    const checked = `. This command read and verified ${valid} of them, and restored none`
    return `the ${role === 'copy' ? 'copy' : 'location'} ${location} has ${count(files, 'backup file')}${others}${files > 0 ? checked : ''}`
  }),
  'file-times': important<{ dated: number; undated: number; misdated: number }>(
    ({ dated, undated, misdated }) => {
      const conflict =
        misdated > 0
          ? `. For ${count(misdated, 'file')}, the time inside the snapshot differs from the file's time`
          : ''
      const fallback = "the file's upload or modification time was used"
      if (dated === 0 && undated > 0) return `${fallback} as the creation time of each snapshot`
      const others = undated > 0 ? `; for ${undated} more, ${fallback}` : ''
      return `the creation time was read from inside ${count(dated, 'snapshot')}${others}${conflict}`
    },
  ),

  // Caveats of the `watch` command
  'node-not-serving': gap<{ node: string; state: string }>(
    ({ node, state }) => `${node} is ${describeState(state)} at the end of the watch`,
    ({ node, state }) => `the node ${node} was ${describeState(state)} when the watch ended`,
  ),
  'left-behind': gap<{ path: string }>(
    ({ path }) => `test secrets in ${path} not removed`,
    ({ path }) =>
      `the secrets in ${path} were not removed; they are test data of the watch, so delete them yourself`,
  ),
  'live-cluster': important<{ cluster: string; address: string; clusterId: string }>(
    ({ cluster, address, clusterId }) =>
      `the watch measured the real cluster ${cluster} at ${address}, with the cluster ID ${clusterId}`,
  ),
  'watched-sandbox': important(
    () =>
      'the watch measured the sandbox of "vault-drill up", so the run is no evidence for a real cluster',
  ),
  'failed-probes': important<{ text: string }>(({ text }) => text),
  'actions-not-seen': important(
    () =>
      'the watch did not record the actions of your operators. Each outage is measured from the last successful request, and includes any network problem between this host and Vault',
  ),
  'probe-rate': important<{ perSecond: number }>(
    ({ perSecond }) =>
      `the watch sent ${count(perSecond, 'probe')} a second, so it may have missed an outage or data loss between two probes. It read only its own secrets, and did not compare the Raft data of the nodes`,
  ),
  'nodes-not-seen': important(
    () =>
      'the watch did not see the nodes individually, so a sealed or stopped standby would go unnoticed',
    () => 'To watch each node, add its address to clusters.NAME.nodes in the project file',
  ),
  'disaster-not-seen': {
    headline: ({ expects }: Expected) =>
      expects === 'failover' ? 'no crash of the leader was seen' : 'no empty cluster was seen',
    describe: ({ expects }: Expected) =>
      expects === 'failover'
        ? 'the watch did not see the leader crash while the other nodes ran, so it does not prove the failover limit in the audit report'
        : 'the watch did not see a cluster without data, so it does not prove the RTO or the RPO in the audit report',
    advise: ({ expects }: Expected) =>
      `To prove ${expects === 'failover' ? 'that limit' : 'them'}, list each node in clusters.NAME.nodes, and ${expects === 'failover' ? 'kill the leader with SIGKILL. A step-down or a regular stop hands over the leadership, and is faster than the performance_multiplier of the project allows for an election' : 'delete the data of all nodes before the restore. Initialize the first node only after the watch has shown it as uninitialized'}`,
  },
  'version-at-start': routine(
    () =>
      'the watch read the server version only at its start, and did not measure how much data the cluster holds',
  ),
}

const getRule = ({ code }: Caveat) => CAVEATS[code] as Rule<unknown>

/** Returns the text of a caveat, without an initial capital or a full stop. */
export function describeCaveat(caveat: Caveat): string {
  const { describe, advise } = getRule(caveat)
  return advise ? `${describe(caveat)}. ${advise(caveat)}` : describe(caveat)
}

/** Returns the text of a caveat for a reader outside the team, and so without its advice. */
export const describeLimitation = (caveat: Caveat): string =>
  getRule(caveat)
    .describe(caveat)
    .replaceAll(/\byour\b/g, "the team's")

/**
 * Names the important caveats in one line, with a few words each, such as `little data`.
 * Substitutions are left out, because the line of the result counts them. So are doubts, which stand
 * beside the reason of their scenario.
 * @returns no line if there is no such caveat
 */
export function summarizeCaveats(caveats: readonly Caveat[]): readonly string[] {
  const names = caveats.flatMap((caveat) => {
    if (isRoutine(caveat) || ['substitution', 'doubt'].includes(caveat.code)) return []
    if (caveat.code === 'replacement') return `settings of ${caveat.file} overridden`
    const { name, headline, describe } = getRule(caveat)
    return (name ?? headline ?? describe)(caveat)
  })
  return names.length === 0 ? [] : [`Caveats (see --verbose): ${[...new Set(names)].join('; ')}`]
}

/** Returns whether a caveat cannot change the meaning of the verdict. */
export const isRoutine = (caveat: Caveat): boolean => getRule(caveat).isRoutine?.(caveat) ?? false

/** Returns the phrases that are shown next to the result: `40 of 42 secrets not read`. */
export function listHeadlinePhrases(caveats: readonly Caveat[]): readonly string[] {
  const phrases = caveats.flatMap((caveat) => getRule(caveat).headline?.(caveat) ?? [])
  return [...phrases, ...listUntested(caveats)]
}

/** Returns a phrase such as `not tested: mutual TLS`, if a replacement has removed such a feature. */
export function listUntested(caveats: readonly Caveat[]): readonly string[] {
  const names = new Set(findCaveats(caveats, 'replacement').flatMap((each) => each.untested ?? []))
  return names.size === 0 ? [] : [`not tested: ${[...names].join(', ')}`]
}

export const findCaveats = <Code extends CaveatCode>(caveats: readonly Caveat[], code: Code) =>
  caveats.filter((caveat): caveat is Extract<Caveat, { code: Code }> => caveat.code === code)

/** Removes repeated caveats, and keeps the order. */
export const dedupeCaveats = <Each>(caveats: readonly Each[]): readonly Each[] => [
  ...new Map(caveats.map((caveat) => [JSON.stringify(caveat), caveat])).values(),
]

const nameServer = ({ upgrade }: OnServer<unknown>): string => (upgrade ? `on ${upgrade}, ` : '')

const countSkipped = ({ items, stored }: SkippedItems): string =>
  `${items.toLocaleString('en')} of ${count(stored, 'key or role', 'keys and roles')}`

function describeState(state: string): string {
  if (state === 'removed') return 'no longer a Raft peer'
  return state === 'failing' ? 'failing its health check' : state
}

function describeUnread({ unread, stored, sample }: Unread): string {
  if (stored === 0) return 'no secret read'
  const [some, all, size] = [unread, stored, sample].map((number) => number?.toLocaleString('en'))
  return `${some} of ${all} secrets not read${size ? ` (a random sample of ${size} was read)` : ''}`
}

/** Returns one line, such as `<root token> → $(drill-value root-token)`. */
export function describeSubstitution({ kind, written, executed }: Substitution): string {
  const [before, after] = [written, executed].map((text) =>
    text.trim().replaceAll(/\s*\n\s*/g, ' ↵ '),
  )
  switch (kind) {
    case 'variable':
      return `the procedure's shell starts with ${before}=${after}`
    case 'login':
      return `the procedure's shell starts with the root token in ${before}`
    case 'failure':
      return `${before} may exit with status ${after} without failing its step`
    case 'program':
      return describePrograms(written)
    case 'site':
      return `your site is assumed to have ${before}`
    case 'time':
      return `a duration that your procedure mentions is not added to the RTO: ${before}`
    default:
      return `${before || '(nothing)'} → ${after || '(nothing)'}`
  }
}

const describePrograms = (names: string): string =>
  `the drill checks the exit status and the effects of ${names}, but not the commands inside`

/** Returns a phrase such as `1 excluded time and 3 substitutions`, or an empty string. */
export function countSubstitutions(all: readonly Substitution[]): string {
  const nouns = all.map(({ kind }) => (kind === 'time' ? 'excluded time' : 'substitution'))
  return [...Map.groupBy(nouns.sort(), String)]
    .map(([noun, { length }]) => count(length, noun))
    .join(' and ')
}

/** These replacements are more than a renaming, so they are shown even without `untested`. */
const NOTABLE_REPLACEMENTS = ['compose', 'outside-service', 'seal', 'secret', 'unread']

/** Returns the table cells for a replaced setting: its location, the change and the reason. */
export function tabulateReplacement(replacement: Replacement): readonly string[] {
  const { file, line, setting, written = 'absent', used = 'left out', reason } = replacement
  const place = line === undefined ? `${file}: ${setting}` : `${file}:${line}`
  return [place, `${written} → ${used}`, `(${REPLACEMENT_REASONS[reason]})`]
}

/** Returns a heading that counts the routine replacements, and a line for each other one. */
export function describeReplacements(all: readonly Replacement[]): readonly string[] {
  const caveats = dedupeCaveats(all).map((each): Caveat => ({ code: 'replacement', ...each }))
  const shown = caveats.filter((each) => !isRoutine(each)).map(describeCaveat)
  const minor = caveats.length - shown.length
  const unlisted = minor > 0 ? ` (${count(minor, 'minor override')} not listed here)` : ''
  const counted = `The sandbox overrides ${caveats.length} of your settings, without editing your files${unlisted}`
  const heading = [counted, ...listHeadlinePhrases(caveats)].join('; ')
  return all.length === 0 ? [] : [heading, ...shown.map((line) => `  ${line}`)]
}

/** Joins the first three items, and counts the others. */
function listFew(items: readonly string[]): string {
  const more = items.length > 3 ? `, and ${items.length - 3} more` : ''
  return `${items.slice(0, 3).join(', ')}${more}`
}
