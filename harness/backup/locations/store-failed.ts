/** Listing a store or downloading a file failed. The backup itself may still be intact. */
export class StoreFailed extends Error {
  override readonly name = 'StoreFailed'
  /** Makes `isIoError` treat this error like a network or disk error. */
  readonly code = 'ESTORE'
  /** The exit code of an inconclusive run. */
  readonly exitCode = 2
}

/** A file is in an archive tier, from which it must be retrieved before anybody can read it. */
export class Archived extends StoreFailed {
  /** The storage class, or the code of the store's error. */
  readonly tier: string

  constructor(name: string, tier: string) {
    super(`${name} is ${describeArchived(tier)}`)
    this.tier = tier
  }
}

/** Completes "the file is …". */
export const describeArchived = (tier: string): string =>
  `archived (${tier}), so a restore would first wait up to 48 h for its retrieval. Keep the newest backups in a storage class with instant access`
