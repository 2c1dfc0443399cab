import { existsSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import type { Project } from '../../project/project.ts'
import { DEFAULT_PATHS } from '../../record/plan.ts'
import { type Context, type Finding, keysOf } from './findings.ts'
import type { Imported } from './import.ts'
import { type Call, expand, isAfterInit, readCalls, urlsIn } from './needs.ts'
import { isNameOf } from './rules.ts'

/** A command that needs an entry in the project file. */
type Proposal = {
  readonly name: string
  /** Of the name and the words of a command, without `sudo` and `ssh`. */
  readonly pattern: RegExp
  /** With what the entry may hide, if anything. */
  readonly reason: string
  /** A command that gets this proposal. A test reads each. */
  readonly example: string
  /** `$1` is the first group of the pattern, `$0` the command as written, `$AGE` is `new-` after an `init`. */
  readonly entry: readonly [keys: string, value: unknown]
  readonly isOpen?: true
}

const CHECK =
  'Check it against your site: a wrong name here hides the same mistake in the procedure'

/** For each command, all that match. */
export const PROPOSALS: readonly Proposal[] = [
  {
    name: 'unit',
    pattern: /^systemctl (?:-\S+ )*(?:start|stop|restart) ([\w@-]+)/,
    reason: `the unit. ${CHECK}`,
    example: 'systemctl start secrets',
    entry: ['site unit', '$1'],
  },
  {
    name: 'container',
    pattern: /^(?:docker|podman) (?:start|stop|restart) ([\w-]+)$/,
    reason: `the container. ${CHECK}`,
    example: 'docker restart kv',
    entry: ['site container', '$1'],
  },
  {
    name: 'service-user',
    pattern: /^chown (?:-\S+ )*(?!root\b)([\w-]+)[: ]/,
    reason: `the service user. ${CHECK}`,
    example: 'chown -R svc:svc /srv/kv',
    entry: ['site user', '$1'],
  },
  {
    name: 'data',
    pattern: / (\/[\w./-]+?)\/(?:raft\/(?:peers\.json|raft\.db)|vault\.db|(?<=data\/|raft\/)\*)/,
    reason: `the Raft data. ${CHECK}`,
    example: 'rm /srv/kv/vault.db',
    entry: ['site paths data', '$1'],
  },
  {
    name: 'config',
    pattern: /[ =](\/etc\/[\w./-]+\/(?:vault|config|server|openbao)\.hcl)\b/,
    reason: `the configuration. ${CHECK}`,
    example: 'cat /etc/kv/server.hcl',
    entry: ['site paths config', '$1'],
  },
  {
    name: 'ca',
    pattern: /(?:CACERT|-ca-?cert)[= ](\/[\w./-]+)/,
    reason: `the CA certificate. ${CHECK}`,
    example: 'export VAULT_CACERT=/etc/kv/ca.crt',
    entry: ['site paths ca', '$1'],
  },
  {
    name: 'program',
    pattern: /^(\/[\w./-]+\/(?:vault|bao)) /,
    reason: `the CLI. ${CHECK}`,
    example: '/opt/bin/vault version',
    entry: ['site paths program', '$1'],
  },
  {
    name: 'seal',
    pattern: /^(?:vault|bao) operator (?:unseal(?!.* -migrate)|init .*-key-shares)/,
    reason: 'the procedure unseals with key shares',
    example: 'vault operator unseal "$1"',
    entry: ['server seal', 'shamir'],
  },
  {
    name: 'key-prompt',
    pattern: /^(?:vault|bao) operator (?:unseal|rekey)(?: -(?!init|status|cancel|reset)\S+)*$/,
    reason: 'it asks for a key share. Check that these are the keys that the text means',
    example: 'vault operator unseal',
    entry: ['runbook substitutions $0', '$0 $(drill-secret next-$AGEkey-share)'],
  },
  {
    name: 'login',
    pattern: /^(?:vault|bao) login(?: -method[= ](?!token).*)?$/,
    reason:
      'it asks for credentials. The root token hides a missing permission, and a login method that does not work',
    example: 'vault login -method=oidc',
    entry: ['runbook substitutions $0', 'vault login $(drill-secret $AGEroot-token)'],
  },
  {
    name: 'token',
    pattern: /(?:TOKEN=|login |Token: )((?:hv)?s\.[\w.-]+)/,
    reason:
      'a token of your cluster. The root token hides that it has expired or lacks a permission',
    example: 'vault login hvs.CAES',
    entry: ['runbook substitutions $1', '$(drill-secret root-token)'],
    isOpen: true,
  },
  {
    name: 'key-share',
    pattern: /^(?:vault|bao) operator unseal ([\w+/=]{40,})$/,
    reason: 'a key share of your cluster. The sandbox has other ones',
    example: `vault operator unseal ${'0'.repeat(64)}`,
    entry: ['runbook substitutions $1', '$(drill-secret next-$AGEkey-share)'],
    isOpen: true,
  },
  {
    name: 'editor',
    pattern: /^(?:vim?|nano|emacs|sudoedit) /,
    reason: 'an editor needs a person. Name a command that makes the same change',
    example: 'vi /etc/hosts',
    entry: ['runbook substitutions $0', 'COMMAND'],
    isOpen: true,
  },
  {
    name: 'endless',
    pattern:
      /^(?:watch |top\b|(?:tail|journalctl|(?:docker|kubectl) .*logs)\b.* (?:-[a-z]*f|--follow)\b)/,
    reason: 'it never ends. Name a command that waits for the same thing',
    example: 'tail -f /var/log/syslog',
    entry: ['runbook substitutions $0', 'COMMAND'],
    isOpen: true,
  },
  {
    name: 'notification',
    pattern:
      /^(?:curl .*(?:slack|pagerduty|opsgenie|office)\.com|\S*(?:slack|notify|pagerduty)\S*( |$)|(?:send)?mailx? )/,
    reason: 'it only notifies people. The drill will not test it',
    example: 'curl -d done https://hooks.slack.com/x',
    entry: ['runbook substitutions $0', 'true'],
  },
  {
    name: 'sealed-status',
    pattern: /^((?:vault|bao) status)\b/,
    reason:
      'it exits with 2 on a sealed node. This also hides a final check that finds the node sealed',
    example: 'vault status',
    entry: ['runbook may-fail $1', [2]],
  },
  {
    name: 'unit-status',
    pattern: /^(systemctl (?:status|is-active))\b/,
    reason:
      'it exits with 3 for a stopped unit. This also hides a final check that finds it stopped',
    example: 'systemctl status vault',
    entry: ['runbook may-fail $1', [3]],
  },
]

/** Entries that a run does not require, but probably needs. Those that the project has are left out. */
export function propose(
  { procedure }: Imported,
  context: Context,
  project: Project,
): readonly Finding[] {
  const { calls, scripts, variables } = readCalls(procedure.steps, context)
  // `watch` is not among the innermost commands.
  const outer = scripts.flatMap(({ step, commands }) =>
    commands
      .filter(({ name }) => name === 'watch')
      .map((each) => ({ ...each, step, all: each.text })),
  )
  const findings = [...calls, ...outer].flatMap((call) =>
    PROPOSALS.flatMap(
      ({ pattern, reason, entry: [keys, value], isOpen = false }): readonly Finding[] => {
        const [found, group = ''] = pattern.exec(call.all) ?? []
        if (found === undefined) return []
        const known: Record<string, string> = {
          $0: call.text,
          $1: group,
          $AGE: isAfterInit(call.line, calls) ? 'new-' : '',
        }
        const fill = (text: string) => text.replaceAll(/\$(0|1|AGE)/g, (name) => known[name] ?? '')
        const entry = {
          keys: keys.split(' ').map(fill),
          value: typeof value === 'string' ? fill(value) : value,
          isOpen,
        }
        return [{ line: call.line, says: reason, entry }]
      },
    ),
  )
  const logins = procedure.steps.flatMap(({ login, host = '' }) =>
    login ? { line: login.line, name: host } : [],
  )
  const users = [
    ...procedure.steps.flatMap(({ login }) => login ?? []),
    ...scripts.flatMap(({ commands }) => commands),
  ].flatMap(({ line, text }) => {
    const [, user] = /^(?:ssh|scp|rsync) (?:.*? )?([a-z_][\w-]*)@/.exec(text) ?? []
    return user
      ? { line, says: `the login user. ${CHECK}`, entry: { keys: ['site', 'login'], value: user } }
      : []
  })
  const named = calls.flatMap(({ host, line, all }) => {
    const [, other] =
      /^(?:scp|rsync) .*?(?:\w+@)?([\w.-]+):|raft join .*?https?:\/\/([\w.-]+)/
        .exec(all)
        ?.filter(Boolean) ?? []
    return [...(host ? expand(host, line, variables) : []), ...(other ? [other] : [])].map(
      (name) => ({ line, name }),
    )
  })
  return [
    ...proposeNetwork([...logins, ...named], calls, context),
    ...users,
    ...findings,
    ...proposeHosts(calls, context),
    ...proposeLogin(calls, context),
    ...findFiles(calls, context),
  ]
    .flatMap((finding) => (context.on === undefined ? finding : inKubernetes(finding)))
    .filter(({ entry }) => entry === undefined || !isIn(project, entry.keys, entry.value))
}

/** The keys of `site` apply to Docker, and `seal: shamir` would rule out every scenario. */
function inKubernetes(finding: Finding): readonly Finding[] {
  const { line, says, entry } = finding
  if (entry?.keys[0] === 'site') return []
  if (entry?.keys.join('.') !== 'server.seal') return [finding]
  return [{ line, says: `${says}, but in Kubernetes the drill has only KMS auto-unseal` }]
}

const isIn = (project: Project, keys: readonly string[], value: unknown): boolean => {
  const own = keys.reduce<unknown>(
    (parent, key) => (parent as Record<string, unknown>)?.[key],
    project,
  )
  const fallback = keys[1] === 'paths' ? DEFAULT_PATHS[keys[2] as 'data'] : undefined
  return keys[0] === 'runbook' || keys[1] === 'container'
    ? Boolean(own)
    : JSON.stringify(own ?? fallback) === JSON.stringify(value)
}

type Host = { readonly line: number; readonly name: string }

/** The nodes are the hosts to which the procedure logs in. Another address of Vault is the load balancer's. */
function proposeNetwork(
  logins: readonly Host[],
  calls: readonly Call[],
  { runbook: { names } }: Context,
): readonly Finding[] {
  const urls = calls.flatMap((call) =>
    urlsIn(call).map((url) => ({ line: call.line, url, name: url.hostname })),
  )
  const isLocal = (name: string) => /^(localhost|127\.0\.0\.1)$/.test(name)
  const all = [
    ...logins,
    ...urls.filter(({ name }) => !isLocal(name) && /^[^.]*(\d|-[a-e])(\.|$)/.test(name)),
  ].filter(({ name }) => !/[$<{]/.test(name) && name !== names.balancerHost)
  const hosts = [...new Set(all.map(({ name }) => name))]
    .filter((name, _, others) => !others.some((each) => each !== name && isNameOf(each, name)))
    .sort()
  const site = (
    line: number,
    what: string,
    key: string,
    value: unknown,
    isOpen = false,
  ): Finding => {
    return { line, says: `${what}. ${CHECK}`, entry: { keys: ['site', key], value, isOpen } }
  }
  const isKnown = hosts.every((name) => names.hosts.some((node) => isNameOf(node, name)))
  const isComplete = [3, 5].includes(hosts.length) && hosts.every((name) => /^[a-z]/.test(name))
  return [
    ...(isKnown
      ? []
      : [site(all[0]?.line ?? 1, 'the names of all 3 or 5 nodes', 'hosts', hosts, !isComplete)]),
    ...urls.flatMap(({ line, url, name }) => {
      const hasTls = url.protocol === 'https:'
      const port = Number(url.port || (hasTls ? 443 : 80))
      if (!isLocal(name) && !all.some((each) => each.name === name)) {
        const isSame =
          name === names.hostname && port === names.publicPort && hasTls === names.publicTls
        return isSame ? [] : [site(line, 'the address of the load balancer', 'address', url.origin)]
      }
      return [
        ...(port === names.port ? [] : [site(line, 'the port of the nodes', 'port', port)]),
        ...(hasTls === names.tls ? [] : [site(line, 'whether the nodes have TLS', 'tls', hasTls)]),
      ]
    }),
  ]
}

function proposeHosts(calls: readonly Call[], context: Context): readonly Finding[] {
  return calls
    .filter(
      ({ name, host, step }) =>
        /^(systemctl|service|journalctl|docker|podman)$/.test(name) && !(host ?? step.host),
    )
    .map(({ line, name }) => {
      const says = `"${name}" runs on a node, and the text names none. "down" is each node that does not serve: the drill finds it for the operator`
      return { line, says, entry: { keys: keysOf(context, 'hosts'), value: 'down' } }
    })
}

const NEEDS_TOKEN =
  /^(vault|bao) (?!status|version|server|login|operator (init|unseal|rekey|generate-root|raft (join|snapshot inspect)))/

/** The first command that needs a token, where nothing before it has given one. */
function proposeLogin(calls: readonly Call[], { runbook }: Context): readonly Finding[] {
  const first = calls.find(
    ({ all, text }) => NEEDS_TOKEN.test(all) || /^(vault|bao) login|_TOKEN=/.test(`${all} ${text}`),
  )
  if (
    first === undefined ||
    /login|_TOKEN=/.test(first.text) ||
    'VAULT_TOKEN' in runbook.shell.environment
  )
    return []
  const says =
    'it needs a token, and the procedure has no login. If your operators are not logged in already, this hides that mistake'
  const entry =
    (first.host ?? first.step.host)
      ? { keys: ['runbook', 'environment', 'VAULT_TOKEN'], value: '$(drill-secret root-token)' }
      : { keys: ['runbook', 'logged-in'], value: true }
  return [{ line: first.line, says, entry }]
}

const READS_FILE =
  /^(?:cd|cat|jq .*(?= \S*\w\.json$)|.* snapshot restore(?: -\S+)*) ([\w~./][\w./-]*)$/

/** Files and folders that a command reads, and that no earlier one names. */
const findFiles = (calls: readonly Call[], { source }: Context): readonly Finding[] =>
  calls.flatMap(({ all, line }, i) => {
    const [, path] = READS_FILE.exec(all) ?? []
    if (
      path === undefined ||
      /^(\/tmp|~|~\/runbook|\.\.)\/?$/.test(path) ||
      existsSync(join(dirname(source.path), path.replace('~/runbook/', '')))
    )
      return []
    const isMade = calls
      .slice(0, i)
      .some(({ text, all }) => `${text} ${all}`.includes(basename(path)))
    return isMade
      ? []
      : { line, says: `nothing before this line makes ${path}, and it is not beside the procedure` }
  })
