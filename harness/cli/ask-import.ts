import { readFileSync, writeFileSync } from 'node:fs'
import { parse } from 'node:path'
import * as prompts from '@clack/prompts'
import { readUserText } from '../lib/read-file.ts'
import { replaceUserText } from '../lib/replace-file.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import { listProcedureNames } from '../runbook/built-in.ts'
import { type ImportFinding, mergeProposedEntries } from '../runbook/import/findings.ts'
import type { FileImport } from '../runbook/import/import-file.ts'
import { NAMED_VALUES } from '../runbook/substitutions.ts'
import { splitHeading } from '../runbook/user-runbook.ts'

/** The text to import, and the procedure that it replaces. */
export type Choice = { readonly reference: string; readonly as: string | undefined }

/**
 * Asks the open questions of an import, and saves each answer in the project file at once. The text
 * is read again after each answer, because an answer may settle or raise other questions.
 * @throws {WrongInput} when the user cancels
 */
export async function askImport(
  file: string,
  given: Choice,
  read: (choice: Choice) => FileImport,
): Promise<Choice> {
  const choice = await chooseProcedure(given, read)
  const asked = new Set<string>()
  for (;;) {
    const finding = read(choice).findings.find(
      ({ entry }) => entry && !asked.has(entry.keys.join()),
    )
    if (finding?.entry === undefined) return choice
    const { keys } = finding.entry
    const value = await askEntry(finding, finding.entry)
    const before = readFileSync(file)
    try {
      if (value !== undefined) {
        const answer = { ...finding, entry: { keys, value } }
        replaceUserText(file, mergeProposedEntries(readUserText(file), [answer], true))
      }
      read(choice)
      asked.add(keys.join())
    } catch (error) {
      writeFileSync(file, before)
      if (!(error instanceof WrongInput)) throw error
      prompts.log.error(error.message)
    }
  }
}

async function chooseProcedure(
  given: Choice,
  read: (choice: Choice) => FileImport,
): Promise<Choice> {
  const { needsSection, sections, replaces, findings } = read(given)
  if (needsSection) {
    const options = sections.map(({ title, line }) => ({ value: title, hint: `line ${line}` }))
    options.push({ value: '*', hint: 'all sections are steps of one procedure' })
    const title = await answer(prompts.select({ message: 'Which section?', options, maxItems: 15 }))
    return chooseProcedure({ ...given, reference: `${given.reference}#${title}` }, read)
  }
  const isNew = findings.some(({ entry }) => /^(file|run)$/.test(entry?.keys[3] ?? ''))
  if (given.as !== undefined || !isNew) return given
  const builtIn = listProcedureNames()
  const { file, heading = parse(file).name } = splitHeading(given.reference.replace(/#\*$/, ''))
  const own =
    replaces && !builtIn.includes(replaces)
      ? replaces
      : (heading.toLowerCase().match(/\w+/g)?.join('-') ?? 'procedure')
  const options = [
    { value: own, hint: 'none; keep this name' },
    ...builtIn.map((value) => ({ value })),
  ].slice(builtIn.includes(own) ? 1 : 0)
  const message = 'Which built-in procedure does it replace?'
  const initialValue = replaces ?? own
  return {
    ...given,
    as: await answer(prompts.select({ message, options, initialValue, maxItems: 8 })),
  }
}

/** Returns the value for an entry, or `undefined` if the user declines it. */
async function askEntry(
  { line, says }: ImportFinding,
  { keys, value, isOpen }: NonNullable<ImportFinding['entry']>,
) {
  if (!isOpen && /^(file|run)$/.test(keys[3] ?? '')) return value // the user has just chosen it
  const message = `Line ${line}: ${says}\n${keys.join('.')}`
  if (!isOpen || typeof value !== 'string') {
    const question = { message: `${message}: ${JSON.stringify(value)}`, initialValue: !isOpen }
    return (await answer(prompts.confirm(question))) ? value : undefined
  }
  const isChoice = /^[^A-Z]+$/.test(value)
  if (isChoice) {
    const options = value.split(' | ').map((each) => ({ value: each, hint: explainValue(each) }))
    const other = { value: '', label: 'something else' }
    const chosen = await answer(prompts.select({ message, options: [...options, other] }))
    if (chosen) return chosen
  }
  const initialValue = isChoice || /^[A-Z]+$/.test(value) ? '' : value
  const text = await answer(prompts.text({ message: `${message} (empty: skip)`, initialValue }))
  return text === '0' ? 0 : text || undefined
}

const explainValue = (text: string): string =>
  Object.entries(NAMED_VALUES).find(([name]) => text.includes(` ${name})`))?.[1] ?? ''

async function answer<Value>(question: Promise<Value>): Promise<Exclude<Value, symbol>> {
  const value = await question
  if (typeof value === 'symbol')
    throw new WrongInput('the import was cancelled; earlier answers are saved')
  return value as Exclude<Value, symbol>
}
