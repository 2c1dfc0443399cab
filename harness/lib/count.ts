/** `1 hint`, `2 hints`. @param noun singular; its plural must end in `s` */
export const count = (number: number, noun: string): string =>
  `${number.toLocaleString('en')} ${noun}${number === 1 ? '' : 's'}`
