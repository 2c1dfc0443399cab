import { basename, dirname } from 'node:path/posix'
import { listS3Hosts } from '../cluster/aws/aws.ts'
import { listSandboxAddresses } from '../cluster/regions.ts'
import type { SiteNames } from '../verdict/record/plan.ts'
import type { Procedure, Step } from './procedure.ts'
import { PROGRAMS } from './programs.ts'

/** What the sandbox has seen its hosts lack during one step. */
export type Observed = {
  readonly programs: readonly string[]
  /** The names that DNS did not resolve. */
  readonly unresolved: readonly string[]
  /** A client has ended a TLS handshake with a server, because it does not know the sandbox's CA. */
  readonly isCaRejected: boolean
  /** The auth methods that do not exist, and at which a client has tried to log in. */
  readonly logins: readonly string[]
  /** The Kubernetes namespace of the servers. */
  readonly namespace?: string | undefined
}

export type EndedStep = Observed & {
  readonly output: string
  /** Why the step has failed, if it has. */
  readonly why: string | undefined
  /** The user's files that the step names, and that its host did not get. */
  readonly leftOut: readonly string[]
  /** The files of earlier procedures that a disaster has destroyed. */
  readonly lost: readonly string[]
  /** What the project has had to guess or skip, and what the user's files do not say. */
  readonly unknown: Readonly<Record<'host' | 'user' | 'manualWork', boolean>>
}

/**
 * Finds something that the sandbox lacked in a step, and that the user's site may have. Such a step
 * says nothing about the procedure, so the run ends without a verdict. The patterns cover what is
 * not observed, such as commands in a pod or after `sudo`.
 * @returns what is missing, and how to provide it
 */
export function findGap(step: EndedStep, site: SiteNames): string | undefined {
  const { output, why } = step
  // A script may go on without the program, and then do only a part of its job.
  const program = step.programs[0] ?? findGroup(MISSING_PROGRAM, output)
  if (program) return `the sandbox has no "${program}". ${adviseProgram(program)}`
  if (why !== undefined && step.leftOut[0]) return describeLeftOut(step.leftOut[0])
  const sourced = findGroup(MISSING_IN_SCRIPT, output)
  if (sourced && !isReproduced(sourced, site) && !step.lost.includes(sourced))
    return describeMissing(sourced)
  if (why === undefined) return undefined
  if (step.isCaRejected) {
    return "a TLS handshake failed, because the client does not trust the sandbox's CA. If it reads your own CA file, declare that file's path as site.paths.ca, or replace it with $VAULT_CA_FILE"
  }
  if (step.logins[0]) {
    return `the sandbox has no auth method ${step.logins[0]}. Create it, with a role and its credentials, in runbook.setup`
  }
  const end = output.replaceAll(NO_TTY, '').trimEnd().split('\n').slice(-12).join('\n')
  const unknown = UNKNOWNS.find(([what, pattern]) => step.unknown[what] && pattern.test(end))
  if (unknown) return unknown[2]
  const module = findGroup(MISSING_MODULE, end)
  if (module) return `the sandbox has no "${module}". Add its Debian package to runbook.tools`
  const kind = findGroup(MISSING_KIND, end)
  if (kind) return describeMissingKind(kind)
  if (/nodes are available/.test(end))
    return 'no host of the sandbox fits the pod. Remove its node selector, volume claim or storage request in runbook.substitutions'
  if (/:root\W+ unrecognized arn/.test(end))
    return 'the sandbox has the credentials of the AWS account, which AWS auth rejects. Replace the login with $(drill-value root-token), or assume a role first'
  if (/auth\/token\/renew(-self)?\s+Code: 400/.test(end))
    return 'the token cannot be renewed, probably because it is the root token. Give the procedure a token like yours: "token: { policy: FILE.hcl, period: 24h }"'
  if (PROMPTS.test(end) || why.startsWith('`read ')) {
    return 'the command prompts for input. Supply the answer with a pipe or a substitution, such as "vault operator unseal": vault operator unseal $(drill-value next-key-share)'
  }
  const named = findGroup(UNKNOWN_HOST, end) ?? findGroup(PUSHGATEWAY, why) ?? []
  const [host] = listForeignHosts(step.unresolved.concat(named), site)
  if (host) {
    return `the sandbox has no host ${host}. If it is a node or the load balancer, declare it in site.hosts or site.address. Otherwise replace it in runbook.substitutions, or in a program's files with runbook.setup`
  }
  const namespace = findGroup(MISSING_NAMESPACE, end)
  // Only a fault removes the namespace of the servers.
  if (namespace)
    return namespace === step.namespace ? undefined : describeNamespace(namespace, step.namespace)
  const missing = findGroup(MISSING_PATH, end) ?? findGroup(MISSING_OBJECT, end)
  if (!missing || why.startsWith('`cd ') || isReproduced(missing, site)) return undefined
  return step.lost.includes(missing) ? undefined : describeMissing(missing)
}

/** Leaves out the site's own names, which fail only because of a fault or a mistake. */
export const listForeignHosts = (names: readonly string[], site: SiteNames): readonly string[] =>
  names.filter((name) => !listSandboxAddresses(site).includes(name) && !isWrongBucket(name, site))

const isWrongBucket = (name: string, site: SiteNames): boolean =>
  listS3Hosts(site).some((host) => host.endsWith('.amazonaws.com') && name.endsWith(`.${host}`))

/**
 * Whether clients have begun to reject a server's certificate since `sinceMs`. If they did so before,
 * a fault is the cause. With TLS 1.3, the alert of OpenSSL reaches the log as "bad record MAC".
 */
export function hasRejectedCa(log: string, sinceMs: number): boolean {
  const [first = ''] =
    /^.*TLS handshake error .* (unknown certificate authority|bad record MAC)\b.*/m.exec(log) ?? []
  return Date.parse(/\d{4}-\d\d-\d\dT[\d:.]+Z/.exec(first)?.[0] ?? '') >= sinceMs
}

/** A shell pipeline that keeps the audit entries of refused logins at paths that no mount has. */
export const UNKNOWN_LOGINS = `grep -E '"path":"auth/[^"]+/login' | grep -F '"error":' | grep -vF '"mount_type":'`

/** Returns the auth methods in the output of {@link UNKNOWN_LOGINS} since a time, in Unix milliseconds. */
export const listUnknownLogins = (log: string, sinceMs: number): readonly string[] =>
  log.split('\n').flatMap((line) => {
    const time = Date.parse(/"time":"([^"]+)"/.exec(line)?.[1] ?? '')
    return (time >= sinceMs && /"path":"(auth\/[\w./-]+?\/)login/.exec(line)?.[1]) || []
  })

/** Returns how to provide a program. Debian's packages with the names of cloud CLIs are other programs. */
export function adviseProgram(name: string): string {
  if (name === 'mc') {
    return 'Add minio-client to runbook.tools. In runbook.setup, link it as mc, and set its alias to $AWS_ENDPOINT_URL'
  }
  return /^(gsutil|gcloud|az|azcopy)$/.test(name)
    ? 'The sandbox emulates only AWS. Install a stand-in in runbook.setup, which stores backups with "aws s3"'
    : 'Add its Debian package to runbook.tools, or install a stand-in in runbook.setup'
}

/** Failures that say nothing about a procedure while this part of it is unknown. */
const UNKNOWNS = [
  [
    'host',
    /(127\.0\.0\.1|localhost|\[::1\])(:| port )\d+.*(connection refused|connect to server)/i,
    'the step calls a server on its own host, and ran on the operator\'s host. If it runs on a node, add "hosts: leader" to its entry',
  ],
  [
    'user',
    /Permission denied/,
    'the program may not use a file, because it ran as site.login. If root runs it at your site, write "sudo" before it',
  ],
  [
    'manualWork',
    /failed to decompress snapshot/,
    'the file is no snapshot, and the drill has skipped a manual step. If that step unpacks the backup, give it "commands" under "steps"',
  ],
] as const

/** Returns what the user's files do not say about a step. @param texts its blocks, and the scripts that they name */
export function findUnknowns(
  { steps, path }: Procedure,
  { host, number, blocks }: Step,
  texts: readonly string[],
): EndedStep['unknown'] {
  return {
    host:
      !host &&
      !/\b(ssh|kubectl|docker|podman|ansible|drill-job|(vault|bao) server)\b/.test(texts.join()),
    user: host !== undefined && !path.endsWith('.md') && !/\bsudo\b/.test(blocks.join()),
    manualWork: steps.some((step) => step.number < number && step.blocks.length === 0),
  }
}

const describeNamespace = (name: string, own = 'vault'): string =>
  `the sandbox has no namespace ${name}, and its servers are in ${own}. If yours are in ${name}, set global.namespace in your Helm values. Otherwise create it in runbook.setup`

export const describeLeftOut = (path: string): string =>
  `the step names ${path}, which is not copied to the sandbox, because it is hidden, large, or may hold real secrets. Create it with test values in runbook.setup`

export const describeMissingKind = (kind: string): string =>
  `the sandbox's Kubernetes has no kind ${kind}. Drill a copy of the manifest without it, and create what it provides in runbook.setup`

const describeMissing = (name: string): string =>
  `the sandbox has no ${name}. If your site has it, or its folder, create that in runbook.setup. Otherwise correct the procedure`

const MISSING_PROGRAM = /: ([\w.+-]+): command not found$|: \d+: ([\w.+-]+): not found$/m
const MISSING_IN_SCRIPT = /: line \d+: (\/\S+|(?:\.\/)?\.\w+): No such file or directory$/m
const MISSING_MODULE = /(?:No module named|resolve module\/action|env:) ['‘]([\w.-]+)/
const MISSING_KIND = /no matches for kind "(\w+)"/
/** The name always resolves, but only scenarios with monitoring have a Pushgateway. */
const PUSHGATEWAY = /^`curl .*\/\/(pushgateway)\b/m
const PROMPTS = /is not a terminal|inappropriate ioctl|not a tty|terminal is required/i
/** `kubectl exec -t` goes on after this warning. */
const NO_TTY = /^Unable to use a TTY.*/gm
const MISSING_NAMESPACE = /namespaces? "([\w.-]+)" not found/
const UNKNOWN_HOST = /Could not resolve host: ([\w.-]+)|dial tcp: lookup ([\w.-]+)/
const MISSING_PATH = /(?<![\w./])(\/[\w./@+-]+|(?:\.\/)?\.\w+)['’"]?: no such file or directory/i
const MISSING_OBJECT =
  /((?:secret|configmap|serviceaccount|persistentvolumeclaim)s? "[\w.-]+") not found/

const findGroup = (pattern: RegExp, text: string): string | undefined =>
  pattern.exec(text)?.slice(1).find(Boolean)

/** Whether the project describes this part of a host, so that a missing file is a real mistake. */
function isReproduced(path: string, { paths, backupFolder = '/tmp' }: SiteNames): boolean {
  const isBesideData = dirname(path) === dirname(paths.data)
  const isMisplaced = path.includes('bin/') && PROGRAMS.has(basename(path))
  const isInside = ['/tmp', paths.data, backupFolder].some((folder) => path.startsWith(folder))
  return isBesideData || isInside || isMisplaced || /\.(pem|crt)$/.test(path)
}
