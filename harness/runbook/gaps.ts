import { basename, dirname } from 'node:path/posix'
import { listSandboxAddresses } from '../cluster/regions.ts'
import type { SiteNames } from '../verdict/record/plan.ts'
import { PROGRAMS } from './programs.ts'

/**
 * Recognizes in a step's output that the sandbox lacks something that the user's site may have. Such
 * a step says nothing about the procedure, so the run ends without a verdict.
 * @param why why the step has failed, if it has
 * @returns what is missing, and how to provide it
 */
export function findGap(
  output: string,
  why: string | undefined,
  site: SiteNames,
): string | undefined {
  // A script may go on without the program, and then do only a part of its job.
  const program = findGroup(MISSING_PROGRAM, output)
  if (program) {
    return `the sandbox has no "${program}". Add its Debian package to runbook.tools, or replace the command`
  }
  const sourced = findGroup(MISSING_IN_SCRIPT, output)
  if (sourced && !isReproduced(sourced, site)) return describeMissing(sourced)
  if (why === undefined) return undefined
  const end = output.trimEnd().split('\n').slice(-12).join('\n')
  const module = findGroup(MISSING_MODULE, end)
  if (module) return `the sandbox has no "${module}". Add its Debian package to runbook.tools`
  if (/nodes are available/.test(end))
    return 'no host of the sandbox fits the pod. Remove its node selector, volume claim or storage request in runbook.substitutions'
  if (/:root\W+ unrecognized arn/.test(end))
    return 'the sandbox has the credentials of the AWS account, which AWS auth rejects. Replace the login with $(drill-value root-token), or assume a role first'
  if (PROMPTS.test(end) || why.startsWith('`read ')) {
    return 'the command prompts for input. Supply the answer with a pipe or a substitution, such as "vault operator unseal": vault operator unseal $(drill-value next-key-share)'
  }
  const host = findGroup(UNKNOWN_HOST, end) ?? findGroup(SILENT_CURL, why)
  if (host && !listSandboxAddresses(site).includes(host)) {
    return `the sandbox has no host ${host}. If it is a node or the load balancer, declare it in site.hosts or site.address. Otherwise replace it in runbook.substitutions, or in a program's files with runbook.setup`
  }
  const missing = findGroup(MISSING_PATH, end) ?? findGroup(MISSING_OBJECT, end)
  if (!missing || why.startsWith('`cd ') || isReproduced(missing, site)) return undefined
  return describeMissing(missing)
}

const describeMissing = (name: string): string =>
  `the sandbox has no ${name}. If your site has it, or its folder, create that in runbook.setup. Otherwise correct the procedure`

const MISSING_PROGRAM = /: ([\w.+-]+): command not found$|: \d+: ([\w.+-]+): not found$/m
const MISSING_IN_SCRIPT = /: line \d+: (\/\S+|(?:\.\/)?\.\w+): No such file or directory$/m
const MISSING_MODULE = /(?:No module named|resolve module\/action|env:) ['‘]([\w.-]+)/
/** curl ends with 6 for an unknown host. Only scenarios with monitoring have a Pushgateway. */
const SILENT_CURL = /^`curl .*\/\/(?:(pushgateway)\b|([\w.-]+).* exit status 6$)/m
const PROMPTS = /is not a terminal|inappropriate ioctl|not a tty|terminal is required/i
const UNKNOWN_HOST = /Could not resolve host: ([\w.-]+)|dial tcp: lookup ([\w.-]+)/
const MISSING_PATH = /(?<![\w./])(\/[\w./@+-]+|(?:\.\/)?\.\w+)['’"]?: no such file or directory/i
const MISSING_OBJECT =
  /((?:secret|configmap|serviceaccount|namespace|persistentvolumeclaim)s? "[\w.-]+") not found/

const findGroup = (pattern: RegExp, text: string): string | undefined =>
  pattern.exec(text)?.slice(1).find(Boolean)

/** Whether the project describes this part of a host, so that a missing file is a real mistake. */
function isReproduced(path: string, { paths, backupFolder = '/tmp' }: SiteNames): boolean {
  const isBesideData = dirname(path) === dirname(paths.data)
  const isMisplaced = path.includes('bin/') && PROGRAMS.has(basename(path))
  const isInside = ['/tmp', paths.data, backupFolder].some((folder) => path.startsWith(folder))
  return isBesideData || isInside || isMisplaced || /\.(pem|crt)$/.test(path)
}
