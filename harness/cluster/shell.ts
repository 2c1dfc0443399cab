import type { Duplex, Readable } from 'node:stream'
import type { File, Folder } from '../lib/files.ts'
import { minutes } from '../lib/time.ts'

/** Runs commands and accesses files as root: on a node's host, or on the operator's host. */
export type Shell = {
  /** For messages. */
  readonly name: string
  /** Unique among hosts. It changes when the host is restarted or replaced. */
  bootId(): Promise<string>
  /**
   * Runs a command; `output` has both streams. As `latin1`, each character is a byte.
   * @throws after `withinMs`; the command may still be running
   */
  exec(
    command: readonly string[],
    options: {
      readonly withinMs: number
      readonly env?: Readonly<Record<string, string>>
      readonly input?: string | Buffer
      readonly encoding?: 'utf8' | 'latin1'
    },
  ): Promise<{ readonly exitCode: number; readonly output: string }>
  /** Runs a script of `sh`, by default for up to 15 s. @throws on a non-zero exit status */
  script(script: string, withinMs?: number): Promise<string>
  /** Starts a process in a process group of its own. Its input stays open. */
  open(command: readonly string[], options: OpenOptions): Promise<OpenProcess>
  /** Starts a process in a pseudo-terminal. */
  openTty(command: readonly string[], options: OpenOptions): Promise<Tty>
  put(files: readonly File[], folders?: readonly Folder[]): Promise<void>
  has(path: string): Promise<boolean>
  /** @throws if the file does not exist */
  read(path: string): Promise<Buffer>
  /** As `read`, for a file of any size. The caller destroys the stream. */
  openFile(path: string): Promise<Readable>
}

type OpenOptions = { readonly env: Readonly<Record<string, string>>; readonly cwd: string }

export type OpenProcess = {
  /** Its standard input. */
  readonly stream: NodeJS.WritableStream
  /** Both output streams as text, in the order in which they came. */
  readonly output: Readable
}

type Tty = { readonly stream: Duplex; resize(columns: number, rows: number): void }

/** A host on which a user is logged in. */
export type Login = {
  readonly shell: Shell
  /** Put before a command, it runs that as the user, in their home and with their environment. */
  readonly enter: readonly string[]
  /** Gives files to the user. Those below `HOME` go to the user's own home. */
  readonly put: (files: readonly File[]) => Promise<void>
}

/** Procedures run as root on the operator's host. */
export const loginAsRoot = (shell: Shell): Login => ({
  shell,
  enter: [],
  put: (files) => shell.put(files),
})

/** A login has failed. The message is that of ssh. */
export class HostUnreachable extends Error {
  override readonly name = 'HostUnreachable'
}

/** Folder of the stubs for `ssh`, `terraform` and others. It comes first in the PATH. */
export const BIN = '/opt/drill/bin'
export const PATH = `${BIN}:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin`

/** The time limit of one step. An RTO can be as long. */
export const STEP_LIMIT_MS = minutes(30)
