import {
  closeSync,
  createReadStream,
  existsSync,
  fstatSync,
  ftruncateSync,
  openSync,
  writeSync,
} from 'node:fs'
import { store } from './storage.ts'

// This file does not import the record schemas: the clients' processes start faster without zod.

/**
 * Appends to a `.jsonl` file. A line is handed to the operating system before `append` returns,
 * so it survives the death of this process.
 */
export class JsonLines<Line extends object> {
  readonly #path: string
  readonly #file: number
  #isOpen = true
  /** How many bytes of a failed write are still at the end of the file. */
  #tornBytes = 0

  /** @throws {StorageFailed} */
  constructor(path: string) {
    this.#path = path
    this.#file = store(path, () => openSync(path, 'a'))
  }

  /**
   * Appends all of the lines, or none. A disk that fills up takes only a part of a write. That part
   * is removed, because a reader refuses a broken line in the middle of a file.
   * @throws {StorageFailed}
   */
  append(...lines: readonly Line[]): void {
    if (!this.#isOpen) return
    const bytes = Buffer.from(lines.map((line) => `${JSON.stringify(line)}\n`).join(''))
    store(this.#path, () => {
      this.#removeTornLine() // an earlier attempt to remove it may have failed
      try {
        while (this.#tornBytes < bytes.length)
          this.#tornBytes += writeSync(this.#file, bytes, this.#tornBytes)
        this.#tornBytes = 0
      } finally {
        this.#removeTornLine()
      }
    })
  }

  #removeTornLine(): void {
    if (this.#tornBytes > 0) ftruncateSync(this.#file, fstatSync(this.#file).size - this.#tornBytes)
    this.#tornBytes = 0
  }

  /** @throws {StorageFailed} on a network file system, which may report a failed write only now */
  close(): void {
    if (!this.#isOpen) return
    this.#isOpen = false
    store(this.#path, () => closeSync(this.#file))
  }
}

/**
 * Reads what a {@link JsonLines} of this run has written, without validating it. An incomplete last
 * line is skipped: its process died while it wrote.
 */
export async function* parseJsonLines<Line>(path: string): AsyncGenerator<Line> {
  let rest = ''
  for await (const chunk of createReadStream(path, 'utf8')) {
    const lines = `${rest}${chunk}`.split('\n')
    rest = lines.pop() ?? ''
    for (const line of lines) yield JSON.parse(line)
  }
}

/** Follows a file that a {@link JsonLines} is still writing, possibly in another process. */
export class JsonLinesFollower<Line> {
  readonly #path: string
  #position: number

  /** @param position the number of bytes to skip, which must end with a line */
  constructor(path: string, position = 0) {
    this.#path = path
    this.#position = position
  }

  /** Yields the complete lines since the last call, in small batches. A missing file has none. */
  async *read(): AsyncGenerator<readonly Line[]> {
    if (!existsSync(this.#path)) return
    let rest = Buffer.alloc(0)
    for await (const chunk of createReadStream(this.#path, { start: this.#position })) {
      const bytes = Buffer.concat([rest, chunk])
      const end = bytes.lastIndexOf('\n') + 1
      rest = bytes.subarray(end)
      this.#position += end
      const lines = bytes.toString('utf8', 0, end).split('\n').slice(0, -1)
      yield lines.map((line) => JSON.parse(line))
    }
  }
}
