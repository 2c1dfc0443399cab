import type { Duplex, Readable } from 'node:stream'
import type { File, Folder } from '../lib/files.ts'
import { minutes } from '../lib/time.ts'

/** Runs commands and accesses files as root: on a node's host, or on the operator's host. */
export type Shell = {
  /** The name of the host in messages. */
  readonly name: string
  /** Returns an ID that is unique to the host, and changes when it is restarted or replaced. */
  bootId(): Promise<string>
  /**
   * Runs a command. `output` combines stdout and stderr; use `latin1` for binary output.
   * @throws after `withinMs`; the command may still be running
   */
  exec(command: readonly string[], options: ExecOptions): Promise<ExecResult>
  /** Runs an `sh` script, with a default timeout of 15 s. @throws on a non-zero exit status */
  script(script: string, withinMs?: number): Promise<string>
  /** Starts a process in a new process group, and keeps its standard input open. */
  open(command: readonly string[], options: OpenOptions): Promise<OpenProcess>
  /** Starts a process in a pseudo-terminal. */
  openTty(command: readonly string[], options: OpenOptions): Promise<Tty>
  put(files: readonly File[], folders?: readonly Folder[]): Promise<void>
  has(path: string): Promise<boolean>
  /** @throws if the file does not exist */
  read(path: string): Promise<Buffer>
  /** Streams a file of any size. The caller must destroy the stream. */
  openFile(path: string): Promise<Readable>
}

export type ExecOptions = {
  readonly withinMs: number
  readonly env?: Readonly<Record<string, string>>
  readonly input?: string | Buffer
  readonly encoding?: 'utf8' | 'latin1'
}

type ExecResult = { readonly exitCode: number; readonly output: string }

export type ScriptRunner = Pick<Shell, 'script'>

export type OpenOptions = { readonly env: Readonly<Record<string, string>>; readonly cwd: string }

export type OpenProcess = {
  /** The standard input of the process. */
  readonly stream: NodeJS.WritableStream
  /** Stdout and stderr as text, in the order of arrival. */
  readonly output: Readable
}

type Tty = { readonly stream: Duplex; resize(columns: number, rows: number): void }

/** A host on which a user is logged in. */
export type Login = {
  readonly shell: Shell
  /** A prefix that runs a command as the user, in their home and with their environment. */
  readonly enter: readonly string[]
  /** Writes files that the user owns. Paths below `HOME` are mapped to the user's home. */
  readonly put: (files: readonly File[]) => Promise<void>
}

/** Procedures run as root on the operator's host. */
export const loginAsRoot = (shell: Shell): Login => ({
  shell,
  enter: [],
  put: (files) => shell.put(files),
})

/** An SSH login has failed. The message comes from ssh. */
export class HostUnreachable extends Error {
  override readonly name = 'HostUnreachable'
}

/** Folder of the stubs for `ssh`, `terraform` and others. It comes first in the PATH. */
export const BIN = '/opt/drill/bin'
export const PATH = `${BIN}:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin`

/** The CAs that programs on a host trust by default. */
export const TRUST_STORE = '/etc/ssl/certs/ca-certificates.crt'

/** The timeout of one procedure step. A single step may take as long as a whole RTO. */
export const STEP_LIMIT_MS = minutes(30)
