import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { PassThrough } from 'node:stream'
import { HostUnreachable, type OpenProcess } from '../../cluster/shell.ts'
import { CommandFailed, runProgram } from '../../lib/command.ts'
import { shellQuote } from '../../lib/quoted.ts'
import { minutes } from '../../lib/time.ts'
import type { ShellPlace } from '../../runbook/procedure-host.ts'

/** The script sent to each host. It ends in `exit`, so bash does not run the rest of stdin. */
const SCRIPT = `${readFileSync(join(import.meta.dirname, 'host.sh'), 'utf8')}\nmain "$@"; exit\n`

/** ssh never prompts. All other settings come from the user's configuration. */
const OPTIONS = ['BatchMode=yes', 'ConnectTimeout=10', 'ServerAliveInterval=2', 'ControlPersist=no']

/** The drill's own connections end after 10 s of silence. */
const IMPATIENT = 'ServerAliveCountMax=5'
/** A short network problem must not end a step of a repair, so its connection waits 10 min. */
const PATIENT = 'ServerAliveCountMax=300'

type Settings = {
  readonly node: string
  /** The address of the node's API. */
  readonly url: URL
  readonly destination: string
  /** The configuration file for `ssh -F`. */
  readonly config: string | undefined
  readonly unit: string
  readonly data: string
  /** The fingerprint of the expected host key. If set, any other host refuses all commands. */
  readonly key?: string
  /** The ID of the session, and the socket of its shared connection. */
  readonly session?: { readonly id: string; readonly socket?: string } | undefined
  /** The timeout of a `host.sh` call. The default is 2 min. */
  readonly withinMs?: number
}

/** The `name=value` lines that `host.sh` has printed. A name may occur more than once. */
export type HostFacts = { one(name: string): string; all(name: string): readonly string[] }

/** Parses the output of `host.sh`. The values are untrusted. */
export function parseFacts(output: string): HostFacts {
  const lines = [...output.matchAll(/^(\w+)=(.*)$/gm)]
  const all = (name: string) => lines.flatMap(([, key, value = '']) => (key === name ? value : []))
  return { all, one: (name) => all(name)[0] ?? '' }
}

/** Runs the verbs (functions) of `host.sh` on one of the user's hosts, through the user's `ssh`. */
export class Ssh {
  readonly settings: Settings

  constructor(settings: Settings) {
    this.settings = settings
  }

  with(settings: Partial<Settings>): Ssh {
    return new Ssh({ ...this.settings, ...settings })
  }

  /** Runs a function of `host.sh`, and returns its output. @throws {HostUnreachable} */
  async run(verb: string, ...args: readonly (string | number)[]): Promise<string> {
    const { node, destination, withinMs = minutes(2) } = this.settings
    const words = this.#arguments(this.#command(verb, args), 'ControlMaster=no', IMPATIENT)
    return runProgram('ssh', words, { input: SCRIPT, withinMs }).catch((cause) => {
      if (!(cause instanceof CommandFailed)) throw cause
      throw new HostUnreachable(`${node} (ssh ${destination}): ${cause.reason}`, { cause })
    })
  }

  async facts(verb: string, ...args: readonly string[]): Promise<HostFacts> {
    return parseFacts(await this.run(verb, ...args))
  }

  /** Starts a function of `host.sh` with stdin left open. Other calls share its connection. */
  open(verb: string, ...args: readonly (string | number)[]): ChildProcessWithoutNullStreams {
    const child = this.#spawn(this.#command(verb, args), 'ControlMaster=yes', IMPATIENT)
    child.stdin.write(SCRIPT)
    return child
  }

  /**
   * Runs a command in a login shell of the ssh user. The command gets its own connection, because it
   * would keep the guard's shared connection open and so hide the end of the guard.
   */
  spawn(command: readonly string[]): ChildProcessWithoutNullStreams {
    const words = ['bash', '-lc', 'exec "$@"', 'bash', ...command]
    return this.with({ session: undefined }).#spawn(words, 'ControlMaster=no', PATIENT)
  }

  #spawn(command: readonly string[], ...options: readonly string[]) {
    // Detach ssh so that Ctrl-C reaches only the drill, which then shuts down in order.
    const child = spawn('ssh', this.#arguments(command, ...options), { detached: true })
    child.stdin.on('error', () => {}) // the caller listens for `close`
    return child
  }

  #command(verb: string, args: readonly (string | number)[]): readonly string[] {
    const { key = 'any', session, unit, data } = this.settings
    const context = [key, session?.id ?? 'none', `${unit}.service`, data]
    return ['sudo', '-n', 'bash', '-s', 'vault-drill', ...context, verb, ...args.map(String)]
  }

  #arguments(command: readonly string[], ...more: readonly string[]): readonly string[] {
    const { config, destination, session } = this.settings
    const settings = [...OPTIONS, ...more].flatMap((option) => ['-o', option])
    const sharing = ['-S', session?.socket ?? 'none']
    const options = ['-T', ...(config ? ['-F', config] : []), ...settings, ...sharing]
    return [...options, '--', destination, command.map(shellQuote).join(' ')]
  }
}

/**
 * Starts a shell of a procedure, on this host or on a node.
 * @param environment applies on this host; a node has the environment of its login
 * @throws {HostUnreachable} if the node is not one of `hosts`
 */
export function spawnShell(
  command: readonly string[],
  { node, folders, user }: ShellPlace,
  environment: NodeJS.ProcessEnv,
  hosts: readonly Ssh[],
): OpenProcess {
  const words = user === undefined ? command : ['sudo', '-n', '-H', '-u', user, ...command]
  const [program = '', ...args] = words
  // Use a separate process group, so that the shell can kill its children if this process dies.
  const here = { cwd: folders.start, env: environment, detached: true }
  const ssh = hosts.find(({ settings }) => settings.node === node)
  const child = node === '' ? spawn(program, args, here) : ssh?.spawn(words)
  if (child === undefined) throw new HostUnreachable(`${node} is not a node of this cluster`)
  const output = new PassThrough({ encoding: 'utf8' })
  for (const stream of [child.stdout, child.stderr]) stream.pipe(output, { end: false })
  child.on('error', ({ message }) => output.write(message)).on('close', () => output.end())
  return { stream: child.stdin, output }
}
