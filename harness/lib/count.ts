/** Formats a number with the singular or plural of a noun: `1 hint`, `2 hints`. */
export const count = (number: number, noun: string, plural = `${noun}s`): string =>
  `${number.toLocaleString('en')} ${number === 1 ? noun : plural}`
