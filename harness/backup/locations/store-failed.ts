/** A store cannot be listed, or a file cannot be downloaded. That says nothing about a backup. */
export class StoreFailed extends Error {
  override readonly name = 'StoreFailed'
  /** Like the errors of the network and the disk: see `isOfSystem`. */
  readonly code = 'ESTORE'
  /** Not tested. */
  readonly exitCode = 2
}
