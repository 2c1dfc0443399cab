/** Writes each line to standard output. */
export function print(...lines: readonly string[]): void {
  process.stdout.write(lines.map((line) => `${line}\n`).join(''))
}

/** Writes the output of `--json`. */
export const printJson = (value: unknown): void => print(JSON.stringify(value, null, 2))
