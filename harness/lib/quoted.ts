/** A text as one word of a shell command. */
export const quoted = (text: string): string => `'${text.replaceAll("'", `'\\''`)}'`

/** As {@link quoted}, for a command that a person reads: a harmless word stays as it is. */
export const quoteIfNeeded = (text: string): string =>
  /^[\w./:=,@+-]+$/.test(text) ? text : quoted(text)
