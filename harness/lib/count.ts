/** `1 hint`, `2 hints`. @param noun singular; its plural must end in `s` */
export const count = (number: number, noun: string): string =>
  `${number} ${noun}${number === 1 ? '' : 's'}`
