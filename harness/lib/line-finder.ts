/** Returns a function that gives the line of an offset in the text. Lines count from 1. */
export function createLineFinder(text: string): (offset: number) => number {
  const lines = new Uint32Array(text.length + 1)
  let line = 1
  for (let offset = 0; offset <= text.length; offset++) {
    lines[offset] = line
    if (text[offset] === '\n') line++
  }
  return (offset) => lines[offset] ?? line
}
