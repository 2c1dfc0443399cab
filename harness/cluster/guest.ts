/** What the drill has on one of the user's clusters, where it is a guest. */

import type { EventLog } from '../verdict/record/event-log.ts'
import type { OpenProcess } from './shell.ts'
import type { StopSwitch } from './stop-switch.ts'

export type Events = Pick<EventLog, 'add'>

export type Guest = {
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
