import { type Alias, type Document, visit } from 'yaml'
import { getErrorMessage } from './error-message.ts'
import { WrongInput } from './wrong-input.ts'

/**
 * Converts a parsed YAML document into a plain value without cycles.
 * @param text the source of the document, for line numbers
 * @throws {WrongInput} with the line of an invalid alias or merge key
 */
export function convertYaml(document: Document, text: string): ReturnType<Document['toJS']> {
  const refuse = ({ range }: Alias | Document, problem: string) =>
    new WrongInput(`line ${text.slice(0, range?.[0] ?? 0).split('\n').length}: ${problem}`)
  visit(document, {
    Alias(_, alias, ancestors) {
      const { source } = alias
      const target = alias.resolve(document)
      if (target === undefined) throw refuse(alias, `*${source} has no anchor &${source} above it`)
      if (ancestors.includes(target)) throw refuse(alias, `*${source} is inside its own anchor`)
    },
  })
  try {
    return document.toJS()
  } catch (error) {
    throw refuse(document, `in the document that begins here: ${getErrorMessage(error)}`)
  }
}
