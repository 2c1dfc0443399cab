/** Quotes a text as a single shell word. */
export const shellQuote = (text: string): string => `'${text.replaceAll("'", `'\\''`)}'`

/** Quotes a shell word only if it has special characters, to keep printed commands readable. */
export const quoteIfNeeded = (text: string): string =>
  /^[\w./:=,@+-]+$/.test(text) ? text : shellQuote(text)
