/** `Math.max` of a list of any length. A spread of about 120,000 arguments overflows the stack. */
export const findMax = (numbers: readonly number[]): number =>
  numbers.reduce((a, b) => Math.max(a, b), Number.NEGATIVE_INFINITY)

/** `Math.min` of a list of any length. */
export const findMin = (numbers: readonly number[]): number =>
  numbers.reduce((a, b) => Math.min(a, b), Number.POSITIVE_INFINITY)
