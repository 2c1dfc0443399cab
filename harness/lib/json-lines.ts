import { closeSync, openSync, writeSync } from 'node:fs'

// This file does not import the record schemas: the client process starts faster without zod.

/**
 * Appends to a `.jsonl` file. A line is handed to the operating system before `append` returns,
 * so it survives the death of this process.
 */
export class JsonLines<Line extends object> {
  readonly #file: number
  #isOpen = true

  constructor(path: string) {
    this.#file = openSync(path, 'a')
  }

  append(line: Line): void {
    if (this.#isOpen) writeSync(this.#file, `${JSON.stringify(line)}\n`)
  }

  close(): void {
    if (this.#isOpen) closeSync(this.#file)
    this.#isOpen = false
  }
}
