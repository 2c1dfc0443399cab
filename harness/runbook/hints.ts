/**
 * Turns what the sandbox has observed in a step into hints. Whether a stopped procedure has a defect
 * or lacks something of its site cannot be observed, so no hint changes a result.
 */

import { listS3Hosts } from '../cluster/aws/aws.ts'
import { listSandboxAddresses } from '../cluster/regions.ts'
import type { SiteNames } from '../spec/site-names.ts'

/** What the sandbox has seen its hosts lack during one step. */
export type Observed = {
  readonly programs: readonly string[]
  /** The names that DNS did not resolve. */
  readonly unresolved: readonly string[]
  /** A client has ended a TLS handshake with a server, because it does not know the sandbox's CA. */
  readonly isCaRejected: boolean
  /** The auth methods that do not exist, and at which a client has tried to log in. */
  readonly logins: readonly string[]
}

/**
 * Lists what the sandbox lacked in a step that has failed, each with the way to provide it.
 * @param leftOut the user's files that the step names, and that its host did not get
 */
export function listHints(
  { programs, unresolved, isCaRejected, logins }: Observed,
  leftOut: readonly string[],
  site: SiteNames,
): readonly string[] {
  return [
    ...programs.map(describeMissingProgram),
    ...leftOut.map(describeLeftOut),
    ...(isCaRejected ? [CA_REJECTED] : []),
    ...[...new Set(logins)].map(
      (path) =>
        `the sandbox has no auth method ${path}. Create it, with a role and its credentials, in runbook.setup`,
    ),
    ...listForeignHosts(unresolved, site).map(
      (host) =>
        `the sandbox has no host ${host}. If it is a node or the load balancer, declare it in site.hosts or site.address. Otherwise replace it in runbook.substitutions, or in a program's files with runbook.setup`,
    ),
  ]
}

export const describeMissingProgram = (name: string): string =>
  `the sandbox has no "${name}". Check its spelling. ${adviseProgram(name)}`

const CA_REJECTED =
  "a TLS handshake failed, because the client does not trust the sandbox's CA. If it reads your own CA file, declare that file's path as site.paths.ca, or replace it with $VAULT_CACERT"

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

export const describeLeftOut = (path: string): string =>
  `the step names ${path}, which is not copied to the sandbox, because it is hidden, large, or may hold real secrets. Create it with test values in runbook.setup`
