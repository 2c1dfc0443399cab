/** Listing a store or downloading a file failed. The backup itself may still be intact. */
export class StoreFailed extends Error {
  override readonly name = 'StoreFailed'
  /** Makes `isIoError` treat this error like a network or disk error. */
  readonly code = 'ESTORE'
  /** The exit code of an inconclusive run. */
  readonly exitCode = 2
}
