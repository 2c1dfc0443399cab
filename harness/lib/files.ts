/** A file to put on a host. */
export type File = {
  readonly path: string
  readonly content: string | Buffer
  /** 0o644 unless given. */
  readonly mode?: number
  /** ID of its user and group. Root unless given. */
  readonly owner?: number
}

/** Its mode is 0o755 unless given. */
export type Folder = Pick<File, 'path' | 'owner' | 'mode'>

/** The home directory on the hosts of a sandbox. */
export const HOME = '/root'
