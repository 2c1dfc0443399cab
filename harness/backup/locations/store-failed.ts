/** A store cannot be listed, or a file cannot be downloaded. That says nothing about a backup. */
export class StoreFailed extends Error {
  override readonly name = 'StoreFailed'
  /** Makes `isIoError` treat this error like a network or disk error. */
  readonly code = 'ESTORE'
  /** The exit code of an inconclusive run. */
  readonly exitCode = 2
}
