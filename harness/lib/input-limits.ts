/** The limits of a user's files. The table in docs/reference/files.md states each of them. */
export const INPUT_LIMITS = {
  textBytes: 10e6,
  yamlBytes: 4e6,
  hclBytes: 1e6,
  /** Without embedded images. Each byte of a page's commands takes 300 bytes of memory. */
  pageBytes: 1e6,
  /** The levels of YAML, HCL, Markdown and Bash. Deeper ones could overflow the stack. */
  nesting: 64,
  /** The YAML library searches all earlier anchors and aliases for each alias. */
  yamlAliases: 5000,
  /** A larger file is not taken for a script. */
  scriptBytes: 1e6,
  /** A larger file is not copied to a host. */
  copiedFileBytes: 10 * 2 ** 20,
  folderBytes: 1e9,
  folderFiles: 100_000,
  /** What is kept of the start of a step's output, and again of its end. */
  outputChars: 1e6,
} as const

/** Whether a value has more than `depth` levels of objects and lists. */
export const isDeeperThan = (depth: number, value: unknown): boolean =>
  typeof value === 'object' &&
  value !== null &&
  (depth === 0 || Object.values(value).some((each) => isDeeperThan(depth - 1, each)))
