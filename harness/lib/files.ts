/** A file to put on a host. */
export type File = {
  readonly path: string
  /** The modification time. Defaults to now. */
  readonly mtime?: Date
  readonly content: string | Buffer
  /** Defaults to 0o644. */
  readonly mode?: number
  /** The numeric ID of the owning user and group. Defaults to root. */
  readonly owner?: number
}

/** A folder to create on a host. The mode defaults to 0o755. */
export type Folder = Pick<File, 'path' | 'owner' | 'mode'>

/** The home directory on the hosts of a sandbox. */
export const HOME = '/root'
