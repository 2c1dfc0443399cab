/** What the drill has on one of the user's clusters, where it is a guest. */

import type { Readable } from 'node:stream'
import type { EventLog } from '../verdict/record/event-log.ts'
import type { OpenProcess } from './shell.ts'
import type { StopSwitch } from './stop-switch.ts'

export type Events = Pick<EventLog, 'add'>

export type Guest = {
  /** The UUID of the clients' mount. A snapshot of this cluster has it too. */
  readonly mountId: string
  readonly backups: Backups
  readonly stop: StopSwitch
  /** Repeats the checks whose result may have changed since the pre-flight. @throws if one fails */
  checkBeforeFault(): Promise<void>
  /** Call it before each procedure, and dispose of the result at its end. */
  beginProcedure(events: Events): Promise<Disposable>
  /** Starts a shell of a procedure, with the user's own rights. @throws {HostUnreachable} */
  spawn(command: readonly string[], place: ShellPlace): Promise<OpenProcess>
  /** The nodes that do not serve. */
  findDown(): Promise<readonly string[]>
  /** The first node that has kept its data. */
  findSurvivor(): string | undefined
  /** Undoes what it can, removes the clients' secrets, and records what stays. Only the first call acts. */
  leave(events: Events): Promise<void>
}

export type ShellPlace = {
  /** Empty: this host. */
  readonly node: string
  /** The working directory on this host. */
  readonly folder: string
  /** Missing: the login user. */
  readonly user: string | undefined
}

/** A file in a backup location. */
export type BackupFile = {
  /** Its URL, or `host:path`. */
  readonly name: string
  /** When it was written, in seconds since 1970. */
  readonly atSeconds: number
  readonly bytes: number
  /** The caller destroys the stream. */
  readonly open: () => Promise<Readable>
}

/** The backup location of the cluster. */
export type Backups = {
  readonly location: string
  /** The files that were written since the drill began, the newest last. */
  listNew(): Promise<readonly BackupFile[]>
  /** All files, the newest first. */
  listAll(): Promise<readonly BackupFile[]>
}
