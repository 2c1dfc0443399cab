/** Quotes a text as a single shell word. */
export const quoted = (text: string): string => `'${text.replaceAll("'", `'\\''`)}'`

/** Quotes a shell word only if it has special characters, to keep printed commands readable. */
export const quoteIfNeeded = (text: string): string =>
  /^[\w./:=,@+-]+$/.test(text) ? text : quoted(text)
