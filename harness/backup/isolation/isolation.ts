import type { File } from '../../lib/files.ts'
import type { Endpoint } from '../../lib/http.ts'
import type { Image } from '../../sandbox/images/images.ts'
import type { Route } from '../seal/route.ts'

/** The port of a second listener, which applies the user's request limits to the upload only. */
export const UPLOAD_PORT = 8210
export const PORTS = [8200, UPLOAD_PORT]

/** The isolated server's ports. A seal on loopback that uses one of them must be remapped. */
export const OWN_PORTS: readonly number[] = [...PORTS, 8201]

/**
 * A place for one server that only this host can call, and that can call nothing but its seal. It
 * has a tmpfs at `/memory`, and ends with this process, even after SIGKILL.
 */
export type Isolation = {
  /** The address on which the server must listen. */
  readonly address: string
  /** Returns where this process reaches one of `PORTS`. */
  endpoint(port: number): Promise<Endpoint>
  /** Lets the server reach these endpoints under their own names. */
  relay(routes: readonly Route[]): Promise<void>
  /** Accepts and discards what the server sends to these `host:port` addresses. */
  discard(addresses: readonly string[]): Promise<void>
  /** Writes a file below `/memory`, without a copy on disk. */
  write(file: File): Promise<void>
  /**
   * Ends the server, and deletes its data. The next one can write to this folder, in memory. Unset if
   * all folders are writable already, except those of the system.
   */
  addFolder?(folder: string): Promise<void>
  /** Tries to get out. Returns what the attempt has reached, or `undefined` if it was refused. */
  findLeak(): Promise<string | undefined>
  /** Returns OpenBao's plugin for the AWS KMS seal, if this release needs it. */
  loadKmsPlugin(image: Image): Promise<File | undefined>
  start(image: Image, launch: Launch): Promise<ServerProcess>
}

/** These values may be written to disk, so they hold no secret. */
type Launch = {
  readonly command: readonly string[]
  readonly env: Readonly<Record<string, string>>
  readonly files: readonly File[]
}

export type ServerProcess = {
  /** Resolves to the exit status, which is 137 after SIGKILL. */
  wait(): Promise<number>
  /** Returns the log, or its last `tail` lines. */
  logs(tail?: number): Promise<string>
  /** Yields the log's lines, beginning with those that `logs` returns. */
  followLog(): AsyncIterable<string>
  stop(): Promise<void>
}
