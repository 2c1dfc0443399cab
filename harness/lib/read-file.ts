import { existsSync, readFileSync, statSync } from 'node:fs'
import { getErrorMessage, isBug } from './error-message.ts'
import { WrongInput } from './wrong-input.ts'

/**
 * Reads a text file of the user, and parses it with `read`.
 * @throws {WrongInput} with the path, when it is missing or `read` throws
 */
export function readFile<T>(path: string, read: (text: string, path: string) => T): T {
  if (!existsSync(path)) throw new WrongInput(`there is no ${path}`)
  if (statSync(path).isDirectory()) throw new WrongInput(`${path} is a folder; name a file`)
  try {
    return read(readFileSync(path, 'utf8'), path)
  } catch (error) {
    if (isBug(error)) throw error
    throw new WrongInput(`${path}: ${getErrorMessage(error)}`)
  }
}
