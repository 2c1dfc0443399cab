import type { File } from '../../lib/files.ts'
import type { SiteNames } from '../../spec/site-names.ts'
import type { EventLog } from '../../verdict/record/event-log.ts'
import type { Shell } from '../shell.ts'

/**
 * A program that the sandbox imitates. The same parser checks the text of a procedure before a run,
 * and reads the real arguments during the run.
 * @template Call the parsed arguments
 * @template On the kind of cluster that the stub acts on
 */
export type Stub<Call = unknown, On = unknown> = {
  /** The command names under which the stub is installed. */
  readonly names: readonly string[]
  /** @throws {Unsupported} for an unknown verb, option or name */
  parse(args: readonly string[], place: Place, name: string): Call
  /** Returns the inner command of a wrapper such as `ssh` or `sudo`, so that it is checked too. */
  nested?(call: Call): Nested | undefined
  /** Whether this call reads its standard input to the end, or one line of it. */
  readsInput?(call: Call): boolean | 'line'
  /** Executes a call. If unset, the real program runs, and the stub only checks calls in advance. */
  run?(call: Call, context: Context<On>): Promise<Response>
  /** Returns additional files that the stub needs on a host. */
  files?(): readonly File[]
}

/** Where a stub is called. */
export type Place = {
  readonly site: SiteNames
  /** The kind of host. It is `unknown` if a variable names the host, as in `ssh "$host"`. */
  readonly host: 'operator' | 'node' | 'balancer' | 'unknown'
  /** Whether a word is not yet expanded, such as `$node`. Always false during the run. */
  readonly isVariable: (word: string) => boolean
  /** Set before the run if no pipe or file feeds the call, so that a prompt would block. */
  readonly lacksInput?: boolean
}

/** The inner command of a wrapper, as a script or as words. `host` is the destination of `ssh`. */
export type Nested = { readonly command: string | readonly string[]; readonly host?: string }

/** Who calls a stub during a run, and what the stub can act on. */
export type Context<On = unknown> = {
  readonly cluster: On
  readonly events: EventLog
  /** Set if the caller is on the host of a node. */
  readonly node: string | undefined
  /** Set if the caller is on the host of a load balancer. */
  readonly balancer: string | undefined
  readonly uid: number
  /** The caller's working directory. */
  readonly cwd: string
  /** The caller's host. */
  readonly shell: Shell
  /** The caller's standard input. Empty unless {@link Stub.readsInput} asks for it. */
  readonly input: Buffer
  /** Returns a command that runs `script` in `shell` with the error handling of the calling step. */
  withCallersRules(script: string, shell: Shell): Promise<string>
  /** Installs the stubs on another host, which is a node or a load balancer. Then runs `setUp`. */
  install(shell: Shell, host: string, setUp: string): Promise<void>
  /** Returns state that persists between calls. `create` runs once for each operator. */
  state<State>(create: () => State): State
}

/** The result of a call. `output` (stdout) and `errors` (stderr) hold raw bytes as Latin-1. */
export type Response =
  | { readonly exitCode: number; readonly output: string; readonly errors?: string }
  /** The caller's process becomes this command, with the same standard streams. */
  | { readonly exec: readonly string[] }

/** The stub does not support a call, so the sandbox cannot tell what the real program would do. */
export class Unsupported extends Error {
  override readonly name = 'Unsupported'
  /** The unsupported argument. Unset if the call as a whole is unsupported. */
  readonly word: string | undefined
  /** Project file lines that would allow the call. Unset if only a substitution can help. */
  readonly declaration: string | undefined

  constructor(why: string, { word, declaration }: Partial<Omit<Unsupported, keyof Error>> = {}) {
    super(why)
    this.word = word
    this.declaration = declaration
  }
}

/** A command that must run on a node was called on the operator's host. */
export class NotOnNode extends Unsupported {
  constructor(program: string) {
    super(`"${program}" runs on a node, and this step runs on the operator's host`, {
      word: program,
    })
  }
}

const bytes = (text: string): string => Buffer.from(text).toString('latin1')

/** Returns a response that prints `output` to stdout. */
export const done = (output = '', exitCode = 0): Response => ({ exitCode, output: bytes(output) })

/** Returns a response that prints `message` to stderr. */
export const failed = (message: string, exitCode: number): Response => ({
  exitCode,
  output: '',
  errors: bytes(`${message}\n`),
})
