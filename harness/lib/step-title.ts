/** Names the steps of procedures, for every output. */

type Titled = { readonly number: number; readonly title: string }

/** What a record has about a step. Only a user's step has `file` and `label`, and older ones lack both. */
export type NamedStep = Titled & {
  readonly procedure: string
  readonly file?: string | undefined
  readonly line?: number | undefined
  readonly label?: string | undefined
  readonly node?: string | undefined
}

/** The line of a step that the drill adds, and that so has no place in the procedure's file. */
export const NO_LINE = 0

const OWN_NUMBER = /^\d+(?:\.\d+)*[.)] /

/**
 * Returns a step's title as its page has it. A page in the built-in format numbers its steps. Any
 * other page has its own headings and numbers, beside which the position of a step means nothing.
 */
export function labelStep(
  { number, title, heading }: Titled & { readonly heading?: string | undefined },
  { isFreeForm }: { readonly isFreeForm?: boolean | undefined },
): string {
  if (!isFreeForm) return formatStepTitle({ number, title })
  return !heading || title.startsWith(heading) ? title : `${heading} › ${title}`
}

/** Returns the title of a recorded step, with one number at most: `2. Confirm`. */
export const formatStepTitle = ({ number, title, label }: Omit<NamedStep, 'procedure'>): string =>
  label ?? (OWN_NUMBER.test(title) ? title : `${number}. ${title}`)

/** Returns `DR.md:55 "5. Restore" on vault-1`, or for a built-in step `backup, step 2: Upload`. */
export function nameStep(step: NamedStep): string {
  const { procedure, number, title, file, line, node } = step
  const on = node ? ` on ${node}` : ''
  if (file === undefined && !OWN_NUMBER.test(title))
    return `${procedure}, step ${number}: ${title}${on}`
  const place = citeLines(locateProcedure(step), [line])
  return `${place} "${formatStepTitle(step)}"${on}`
}

/** Returns `DR.md:55,60`, or only the file for a step without a line. */
export function citeLines(file: string, lines: readonly (number | undefined)[]): string {
  const known = lines.filter((line) => line !== undefined && line !== NO_LINE)
  return known.length === 0 ? file : `${file}:${known.join()}`
}

/** Returns `step 3`, or for a user's step `step in DR.md:55`. */
export const citeStep = ({
  number,
  file,
  line,
}: Pick<NamedStep, 'number' | 'file' | 'line'>): string =>
  file === undefined ? `step ${number}` : `step in ${file}:${line}`

/** Returns the file of a step. The project file may hold several procedures, so their names stay. */
export const locateProcedure = ({ procedure, file = procedure }: NamedStep): string =>
  file === procedure || file.endsWith('.md') ? file : `${procedure}, ${file}`
