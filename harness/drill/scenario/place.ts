import { existsSync, readFileSync } from 'node:fs'
import { dirname, isAbsolute, join, relative, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'

const HARNESS = join(import.meta.dirname, '../..')
const BUILT_IN = join(HARNESS, '../scenarios')

export type Frame = { readonly path: string; readonly line: number }

/** Lists the stack frames of vault-drill and of scenarios, the innermost first. */
function listFrames({ stack = '' }: Error): readonly Frame[] {
  return [...stack.matchAll(/^\s+at (?:.* \(?)??((?:file:\/\/)?\/.+):(\d+):\d+\)?$/gm)]
    .map(([, file = '', line]) => {
      return { path: file.startsWith('file:') ? fileURLToPath(file) : file, line: Number(line) }
    })
    .filter(({ path }) => {
      const isOurs = path.startsWith(HARNESS) || path.startsWith(BUILT_IN)
      return isOurs || !path.includes('/node_modules/')
    })
}

const isOfScenario = ({ path }: Frame): boolean => !path.startsWith(HARNESS)

/** Returns the innermost stack frame outside the harness and libraries. */
export const findScenarioFrame = (error: Error): Frame | undefined =>
  listFrames(error).find(isOfScenario)

/** Whether a scenario, or a library that it called, has created the error. */
export const isThrownByScenario = (error: Error): boolean =>
  listFrames(error).slice(0, 1).some(isOfScenario)

/** Whether a path, or a place such as `scenarios/a.ts:12`, is in the folder of the built-in scenarios. */
export const isBuiltIn = (path: string): boolean => resolve(path).startsWith(`${BUILT_IN}/`)

/** Returns the innermost stack frame in a file of the user. */
export const findUserFrame = (error: Error): Frame | undefined =>
  listFrames(error).find((frame) => isOfScenario(frame) && !isBuiltIn(frame.path))

/** Whether the harness, or a library that it called, has created the error. */
export const isThrownByHarness = (error: Error): boolean =>
  listFrames(error).length > 0 && !isThrownByScenario(error)

/** Returns a text such as `shop.scenario.ts:12`. */
export const formatFrame = ({ path, line }: Frame): string => `${relative('.', path)}:${line}`

/** Returns the file and line of the scenario that is calling the harness, for error messages. */
export function locateCaller(): string | undefined {
  const frame = findScenarioFrame(new Error())
  return frame && formatFrame(frame)
}

/**
 * Finds the first line that sets an option, from the place of its step on. A function that returns
 * a result has no stack frame, so only the text of the file can show where it is.
 * @param place such as `shop.scenario.ts:12`
 */
export function locateOption(place: string | undefined, option: string): Frame | undefined {
  const [, path = '', first] = /^(.+):(\d+)$/.exec(place ?? '') ?? []
  if (first === undefined || !existsSync(path)) return undefined
  const start = new RegExp(`(^|[{,])\\s*(async )?${option}\\s*[:(,]`)
  const lines = readFileSync(path, 'utf8').split('\n')
  const index = lines.findIndex((text, i) => i + 1 >= Number(first) && start.test(text))
  return { path: resolve(path), line: index === -1 ? Number(first) : index + 1 }
}

/** Converts a path that the calling scenario has written to a path from the working directory. */
export function resolveFromCaller(path: string): string {
  const frame = findScenarioFrame(new Error())
  return frame === undefined || isAbsolute(path)
    ? path
    : relative('.', resolve(dirname(frame.path), path))
}
