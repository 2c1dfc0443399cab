/**
 * An error escapes the user's code if no caller can catch it: a promise rejects that nobody awaits,
 * or a callback throws. Node reports it to the whole process, but in the asynchronous context of the
 * code that began the work. That context says which scenario has to end.
 */

import { AsyncLocalStorage } from 'node:async_hooks'
import { relative } from 'node:path'
import { getErrorMessage, isBug } from '../../lib/error-message.ts'
import { say } from '../../lib/say.ts'
import { Redactor } from '../secrets/redactor.ts'
import { findUserFrame, formatFrame, isBuiltIn, isThrownByHarness } from './place.ts'
import type { Scenario } from './scenario.ts'
import type { Action, Step } from './steps.ts'
import { callUserCode, maskThrown, type UserCode } from './user-code.ts'

/** An error that has escaped: its file and line, and what has happened there. */
type Escape = { readonly place: string; readonly text: string }

/** The user's code that has begun some asynchronous work. */
type Origin = UserCode & { readonly onEscape: (escaped: Escape) => void }

const origins = new AsyncLocalStorage<Origin>()

/** The first error that has escaped the top level of each scenario file. */
const errorsOfFiles = new Map<string, Escape>()
const openWatches = new Set<EscapeWatch>()

/** Ends the process with 10 if an error escapes vault-drill's own code, and for no other error. */
export function handleEscapedErrors(): void {
  process.on('uncaughtException', handleError)
  process.on('unhandledRejection', handleError)
}

function handleError(error: unknown): void {
  const frame = error instanceof Error ? findUserFrame(error) : undefined
  const origin = origins.getStore() ?? (frame && UNKNOWN_ORIGIN)
  // The user's code calls ours, so a bug of ours can have the context of the user's code.
  const isOurBug = frame === undefined && isBug(error) && isThrownByHarness(error as Error)
  if (origin === undefined || isOurBug) {
    say(String((error as Error | undefined)?.stack ?? error))
    // Node's own exit code would be 1, which means that a drill has failed.
    process.exit(10)
  }
  const place = frame === undefined ? origin.place : formatFrame(frame)
  const text = `an error escaped ${origin.name}: ${quoteError(error, origin)}. ${ADVICE}`
  origin.onEscape({ place, text })
}

const ADVICE =
  'A promise was probably not awaited or returned, or a callback has thrown. Look for a missing "await" or "return"'

/** Masks the errors of code that belongs to no run, so that no secrets of a cluster are known. */
const redactOutsideRun = (text: string): string => new Redactor([]).redact(text)

/** A listener runs in the context of the code that emits its event, which may be ours. */
const UNKNOWN_ORIGIN: Origin = {
  name: 'a listener',
  place: '',
  redact: redactOutsideRun,
  onEscape: printUnrecorded,
}

/** Leaves out what often holds secrets: the values of an assertion, and a thrown object. */
function quoteError(error: unknown, { redact }: Origin): string {
  if (typeof error === 'object' && !(error instanceof Error)) return 'a value that is not an Error'
  const isGenerated = (error as { generatedMessage?: boolean } | undefined)?.generatedMessage
  if (isGenerated) return 'an assertion has failed'
  return getErrorMessage(maskThrown(error, redact)).replaceAll(/\s+/g, ' ').trim()
}

const printedPlaces = new Set<string>()

/** Reports an error that no record can take. A timer may throw all night, so each place is named once. */
function printUnrecorded({ place, text }: Escape): void {
  process.exitCode ||= 64
  if (!printedPlaces.has(place)) say(`${place}: ${text}`)
  printedPlaces.add(place)
}

/** Imports a scenario file. An error that escapes its top level later ends each of its scenarios. */
export function watchImport<T>(file: string, load: () => T): T {
  if (isBuiltIn(file)) return load()
  const onEscape = (escaped: Escape) => {
    if (errorsOfFiles.has(file)) return
    errorsOfFiles.set(file, escaped)
    const watches = [...openWatches].filter((watch) => watch.file === file)
    for (const watch of watches) watch.report(escaped)
    if (watches.length === 0) printUnrecorded(escaped)
  }
  const name = 'the top level of the file'
  return origins.run({ name, place: relative('.', file), redact: redactOutsideRun, onEscape }, load)
}

type WatchOptions = {
  readonly redact: (text: string) => string
  /** Gets the first error only, and only until the watch is closed. */
  readonly onEscape: (message: string) => void
}

/** Masks the errors of the user's code in one run of one scenario, and receives those that escape. */
export class EscapeWatch {
  readonly file: string | undefined
  /** The steps to run in place of the scenario's own. Their functions are watched. */
  readonly steps: readonly Step[]
  readonly #options: WatchOptions
  #hasReported = false

  /** Calls `onEscape` at once if an error has already escaped the scenario's file. */
  constructor({ file, steps }: Pick<Scenario, 'file' | 'steps'>, options: WatchOptions) {
    this.file = file
    this.#options = options
    this.steps = steps.map((step) => this.#watchStep(step))
    openWatches.add(this)
    const earlier = errorsOfFiles.get(file ?? '')
    if (earlier !== undefined) this.report(earlier)
  }

  /** Passes an error to `onEscape`, or prints it if the scenario has ended. */
  report({ place, text }: Escape): void {
    if (this.#hasReported) return
    this.#hasReported = true
    const masked = this.#options.redact(text)
    const late = `${masked}. The scenario had already ended, so its result omits this error`
    if (openWatches.has(this)) this.#options.onEscape(`${place}: ${masked}`)
    else printUnrecorded({ place, text: late })
  }

  close(): void {
    openWatches.delete(this)
  }

  #watchStep(step: Step): Step {
    if (step.type !== 'incident') return this.#watchAction(step, `the step "${step.title}"`)
    const { title, inject, undo, probe, repair } = step
    return {
      ...step,
      inject: inject && this.#watchCode(inject, step, `"inject" of "${title}"`),
      undo: undo && this.#watchCode(undo, step, `"undo" of "${title}"`),
      probe: probe && this.#watchCode(probe, step, `the probe of "${title}"`),
      repair: repair.map((action) => this.#watchAction(action, `the repair of "${title}"`)),
    }
  }

  #watchAction(action: Action, name: string): Action {
    if (action.type !== 'code') return action
    return { ...action, run: this.#watchCode(action.run, action, name) }
  }

  #watchCode<Argument>(code: (argument: Argument) => unknown, step: Step, name: string) {
    const { place = step.title } = step
    if (isBuiltIn(place)) return code
    const { redact } = this.#options
    const origin = { name, place, redact, onEscape: (escaped: Escape) => this.report(escaped) }
    return (argument: Argument) => origins.run(origin, callUserCode, origin, () => code(argument))
  }
}
