/** The values of a snapshot are encrypted, so real backups shrink by far less than this factor. */
const MAX_EXPANSION = 100

/** Reading the file would take unbounded memory, disk space or time. */
export class LimitExceeded extends Error {
  override readonly name = 'LimitExceeded'
}

/** Stops a decompression bomb: each byte of a file pays for a fixed number of unpacked bytes. */
export class Budget {
  #leftBytes: number

  /** @param freeBytes how much a file of any size may unpack to */
  constructor(freeBytes: number) {
    this.#leftBytes = freeBytes
  }

  /** Passes the packed content through, and adds to the budget. */
  async *countPacked(content: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
    for await (const chunk of content) {
      this.#leftBytes += MAX_EXPANSION * chunk.length
      yield chunk
    }
  }

  /** Passes unpacked content through. @throws {LimitExceeded} when the budget is used up */
  async *countUnpacked(content: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
    for await (const chunk of content) {
      this.spend(chunk.length)
      yield chunk
    }
  }

  /** @throws {LimitExceeded} when the budget is used up */
  spend(bytes: number): void {
    this.#leftBytes -= bytes
    if (this.#leftBytes >= 0) return
    throw new LimitExceeded(`the file unpacks to more than ${MAX_EXPANSION} times its size`)
  }
}
