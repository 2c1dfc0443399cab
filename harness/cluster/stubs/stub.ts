import type { File } from '../../lib/files.ts'
import type { EventLog } from '../../verdict/record/event-log.ts'
import type { SiteNames } from '../../verdict/record/plan.ts'
import type { Shell } from '../shell.ts'

/**
 * A program that the sandbox imitates. Its one parser is used twice: before a run on the text of a
 * procedure, and during the run on the real arguments.
 * @template Call what the parser makes of the arguments
 * @template On the kind of cluster that it acts on
 */
export type Stub<Call = unknown, On = unknown> = {
  /** Names under which it is called. */
  readonly names: readonly string[]
  /** @throws {Unsupported} for a verb, an option or a name that is not on its lists */
  parse(args: readonly string[], place: Place, name: string): Call
  /** The command that this call runs, as `ssh` and `sudo` do. It is checked in turn. */
  nested?(call: Call): Nested | undefined
  /** Whether this call reads its standard input to the end, or one line of it. */
  readsInput?(call: Call): boolean | 'line'
  /** Missing: the real program runs, and its calls are only checked before the run. */
  run?(call: Call, context: Context<On>): Promise<Response>
  /** Further files that its calls need on a host. */
  files?(): readonly File[]
}

/** Where a stub is called. */
export type Place = {
  readonly site: SiteNames
  /** `unknown`: before the run, behind `ssh "$host"`. */
  readonly host: 'operator' | 'node' | 'balancer' | 'unknown'
  /** Whether only the run can tell the value of a word, such as `$node`. Never during the run. */
  readonly isVariable: (word: string) => boolean
  /** Before the run: no pipe or file feeds the call, so a prompt would wait for a person. */
  readonly lacksInput?: boolean
}

/** A script or the words of one command. `host`: as written; missing for the same host. */
export type Nested = { readonly command: string | readonly string[]; readonly host?: string }

/** Who calls a stub during a run, and what the stub can act on. */
export type Context<On = unknown> = {
  readonly cluster: On
  readonly events: EventLog
  /** The node on whose host it is called. Missing on other hosts. */
  readonly node: string | undefined
  /** The load balancer on whose host it is called. Missing on other hosts. */
  readonly balancer: string | undefined
  readonly uid: number
  /** The caller's working directory. */
  readonly cwd: string
  /** The caller's host. */
  readonly shell: Shell
  /** Empty unless {@link Stub.readsInput}. */
  readonly input: Buffer
  /** A command that runs `script` in `shell` under the rules of the caller's step. */
  withCallersRules(script: string, shell: Shell): Promise<string>
  /** Installs the stubs on a further host. `host`: a node, or a region's balancer. */
  install(shell: Shell, host: string): Promise<void>
  /** The value of `create` for this operator: what a stub keeps between its calls. */
  state<State>(create: () => State): State
}

/** `output` and `errors` (standard error) are Latin-1: a character for each byte. */
export type Response =
  | { readonly exitCode: number; readonly output: string; readonly errors?: string }
  /** The caller's process becomes this command, with the same standard streams. */
  | { readonly exec: readonly string[] }

/** A call is outside the lists of its stub. The sandbox cannot tell what the real program would do. */
export class Unsupported extends Error {
  override readonly name = 'Unsupported'
  /** The argument that is not on the lists. Missing: the call as a whole. */
  readonly word: string | undefined
  /** Lines for the project file that declare it: `site:\n  unit: kv`. Missing: it needs a substitution. */
  readonly declaration: string | undefined

  constructor(why: string, { word, declaration }: Partial<Omit<Unsupported, keyof Error>> = {}) {
    super(why)
    this.word = word
    this.declaration = declaration
  }
}

/** The call needs the server's host, and is made on the operator's. */
export class NotOnNode extends Unsupported {
  constructor(program: string) {
    super(`"${program}" runs on a node, and this step runs on the operator's host`, {
      word: program,
    })
  }
}

const bytes = (text: string): string => Buffer.from(text).toString('latin1')

/** Success, with this on standard output. */
export const done = (output = '', exitCode = 0): Response => ({ exitCode, output: bytes(output) })

/** A failure, with this line on standard error. */
export const failed = (message: string, exitCode: number): Response => ({
  exitCode,
  output: '',
  errors: bytes(`${message}\n`),
})
