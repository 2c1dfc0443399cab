import { type Document, visit } from 'yaml'
import { getErrorMessage } from './until.ts'
import { WrongInput } from './wrong-input.ts'

/**
 * Converts a parsed YAML document into a plain value without cycles.
 * @param text the source of the document, for line numbers
 * @throws {WrongInput} with the line of an invalid alias or merge key
 */
export function convertYaml(document: Document, text: string): ReturnType<Document['toJS']> {
  const refuse = (at: number, problem: string) =>
    new WrongInput(`line ${text.slice(0, at).split('\n').length}: ${problem}`)
  visit(document, {
    Alias(_, alias, ancestors) {
      const { source, range } = alias
      const target = alias.resolve(document)
      if (target === undefined) {
        throw refuse(range?.[0] ?? 0, `*${source} has no anchor &${source} above it`)
      }
      if (ancestors.includes(target)) {
        throw refuse(range?.[0] ?? 0, `*${source} is inside its own anchor`)
      }
    },
  })
  try {
    return document.toJS()
  } catch (error) {
    throw refuse(
      document.range?.[0] ?? 0,
      `in the document that begins here: ${getErrorMessage(error)}`,
    )
  }
}
