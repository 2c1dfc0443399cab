import { WrongInput } from '../lib/wrong-input.ts'

/** The command line names a scenario that does not apply to the system. The message says why. */
export class NotApplicableError extends WrongInput {}

/** What `run --json` prints for that error, so that a caller can tell it from other wrong input. */
export type NotApplicableOutput = { readonly skipped: string }
