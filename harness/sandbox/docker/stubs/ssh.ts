import { mapSshHosts } from '../../../cluster/regions.ts'
import { HostUnreachable } from '../../../cluster/shell.ts'
import { type Arguments, readOptions } from '../../../cluster/stubs/options.ts'
import { failed, type Place, Unsupported } from '../../../cluster/stubs/stub.ts'
import { type HostStub, readBinFile } from './context.ts'
import { logIn, SESSION } from './login.ts'

type Session = {
  readonly host: string
  /** The remote command, joined with spaces. If it is empty, a login shell reads stdin. */
  readonly command: string
  readonly hasInput: boolean
  /** The value of `RequestTTY`. */
  readonly tty: string
}

/** The options that `ssh` and `scp` share. Any identity file is accepted. */
const CONNECTION = { setting: '-o=', key: '-i=', harmless: '-q -C -4 -A' }

const SSH = {
  ...CONNECTION,
  user: '-l=',
  port: '-p=',
  noInput: '-n',
  tty: '-t',
  noTty: '-T',
  subsystem: '-s',
  noForwarding: '-x -a',
}

/** Settings of `-o` that are accepted and ignored, because they have no effect in the sandbox. */
const HARMLESS = [
  ...['BatchMode', 'CheckHostIP', 'ClearAllForwardings', 'Compression', 'ConnectionAttempts'],
  ...['ConnectTimeout', 'ControlMaster', 'ControlPath', 'ControlPersist', 'ForwardAgent'],
  ...['IdentitiesOnly', 'IdentityFile', 'LogLevel', 'PasswordAuthentication', 'PermitLocalCommand'],
  ...['KbdInteractiveAuthentication', 'NumberOfPasswordPrompts', 'PreferredAuthentications'],
  ...[
    'ForwardX11',
    'ServerAliveCountMax',
    'ServerAliveInterval',
    'StrictHostKeyChecking',
    'UserKnownHostsFile',
  ],
]
const SETTINGS = [...HARMLESS, 'Port', 'RequestTTY', 'User']

export const ssh: HostStub<Session> = {
  names: ['ssh'],
  parse(args, place) {
    const before = readOptions('ssh', args, SSH, 'operand')
    const [destination, ...rest] = before.operands
    if (destination === undefined) throw new Unsupported('"ssh" needs a host')
    // Options may also follow the host.
    const words = [...args.slice(0, args.length - before.operands.length), ...rest]
    const { options, operands } = readOptions('ssh', words, SSH, 'operand')
    const settings = checkConnection('ssh', options, place)
    const host = checkDestination(destination, place)
    const command = operands.join(' ')
    if (options.subsystem && command !== 'sftp') {
      throw new Unsupported(`"ssh -s ${command}" is not supported; the only subsystem is sftp`)
    }
    if (command === '' && place.lacksInput) {
      throw new Unsupported(
        `"ssh" without a command opens an interactive shell, and the following lines would not run on ${host}`,
        { word: 'ssh' },
      )
    }
    const byOption = options.noTty
      ? 'no'
      : options.tty && (options.tty.length > 1 ? 'force' : 'yes')
    return {
      host,
      command: options.subsystem ? '/usr/lib/openssh/sftp-server' : command,
      hasInput: options.noInput === undefined,
      tty: byOption ?? settings.get('RequestTTY') ?? 'auto',
    }
  },
  nested: ({ host, command }) => ({ host, command }),
  async run({ host, command, hasInput, tty }, context) {
    let script: string
    try {
      const { shell } = await logIn(host, context)
      // Apply the calling step's error handling only to scripts. A single command does not need a
      // wrapper shell, and `pgrep -f` would match that shell.
      const text = command || 'bash -l'
      const isScript = /[;&|(`\n]|\bbash\b/.test(text)
      const strict = isScript ? await context.withCallersRules(text, shell) : text
      script = strict === text ? command : strict
    } catch (error) {
      if (error instanceof HostUnreachable) return failed(error.message, 255)
      throw error
    }
    const { names } = context.cluster
    const destination = mapSshHosts(names).get(host) ?? host
    const session = [destination, names.login, tty, hasInput ? 'yes' : 'no']
    return { exec: [SESSION, 'open', ...session, ...(script === '' ? [] : [script])] }
  },
  files: () => [readBinFile('session')],
}

/** `scp` and `rsync` are the real programs, and call `ssh`. Their hosts are checked before the run. */
export const scp: HostStub<void> = {
  names: ['scp'],
  parse(args, place) {
    const list = { ...CONNECTION, port: '-P=', limit: '-l=', copy: '-r -p -B -O -T -3' }
    const { options, operands } = readOptions('scp', args, list, 'operand')
    checkConnection('scp', options, place)
    checkRemoteFiles(operands, place)
  },
}

export const rsync: HostStub<void> = {
  names: ['rsync'],
  // Skip option values that look like `host:path`, as in `--chown vault:vault`.
  parse: (args, place) =>
    checkRemoteFiles(
      args.filter((_, i) => !/^--(chown|usermap|groupmap|filter)$/.test(args[i - 1] ?? '')),
      place,
    ),
}

function checkRemoteFiles(words: readonly string[], place: Place): void {
  for (const word of words) {
    const [, destination] = /^(\w[\w@.-]*):/.exec(word) ?? []
    if (destination !== undefined) checkDestination(destination, place)
  }
}

/** Returns the settings of `-o`. @throws {Unsupported} for an unsupported setting, port or user */
function checkConnection(
  program: string,
  options: Arguments<'setting' | 'port' | 'user'>['options'],
  place: Place,
): ReadonlyMap<string, string> {
  const settings = new Map<string, string>()
  // The real scp passes RemoteCommand=none to ssh.
  for (const word of options.setting?.filter((each) => each !== 'RemoteCommand=none') ?? []) {
    const [written = '', value = ''] = word.split(/[= "]+/)
    const name = SETTINGS.find((each) => each.toLowerCase() === written.toLowerCase())
    if (name !== undefined) settings.set(name, settings.get(name) ?? value)
    else if (!place.isVariable(written)) {
      const why = `"${program} -o ${written}" is not supported; the sandbox accepts only ${SETTINGS.join(', ')}`
      throw new Unsupported(why, { word: written })
    }
  }
  const port = options.port?.[0] ?? settings.get('Port') ?? '22'
  if (port !== '22' && !place.isVariable(port)) {
    throw new Unsupported(`the hosts accept ssh only at port 22, not at ${port}`, { word: port })
  }
  checkUser(options.user?.[0] ?? settings.get('User'), place)
  return settings
}

/** Returns the host of `[USER@]HOST`. @throws {Unsupported} for an undeclared user or host */
function checkDestination(destination: string, place: Place): string {
  const [, user, host = ''] = /^(?:(.*)@)?(.*)$/s.exec(destination) ?? []
  const { site, isVariable } = place
  if (!isVariable(host) && !mapSshHosts(site).has(host)) {
    const known = [...site.hosts, site.balancerHost].join(', ')
    throw new Unsupported(`the project has no host ${host}, only ${known}`, {
      word: host,
      declaration: `site:\n  hosts: [${host}, …] # all nodes; for the load balancer, write "balancer: ${host}"`,
    })
  }
  checkUser(user, place)
  return host
}

function checkUser(user: string | undefined, { site, isVariable }: Place): void {
  if (user === undefined || user === site.login || isVariable(user)) return
  throw new Unsupported(`the login user of the hosts is ${site.login}, not ${user}`, {
    word: user,
    declaration: `site:\n  login: ${user}`,
  })
}
