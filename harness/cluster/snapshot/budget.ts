/** The highest allowed compression ratio. Snapshots are mostly encrypted, and stay far below it. */
const MAX_EXPANSION = 100

/** Reading the file would take unbounded memory, disk space or time. */
export class LimitExceeded extends Error {
  override readonly name = 'LimitExceeded'
}

/** Stops decompression bombs: each packed byte allows `MAX_EXPANSION` unpacked bytes. */
export class Budget {
  #leftBytes: number

  /** @param freeBytes the initial budget, which does not depend on the size of the file */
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
