import { stripVTControlCharacters } from 'node:util'
import type { File } from '../../lib/files.ts'
import { maskSecrets, Secret } from '../../lib/secret.ts'

/** Shorter values are not masked, because they would match ordinary words and numbers. */
const MIN_LENGTH = 6
const MAX_SECRETS = 5000

/** Any UUID in an application's output is masked, because it could be an AppRole secret ID. */
const SECRET_ID = /\b[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}\b/gi

/** Matches `password = "…"`, but not `secret_id_file_path = "…"`. */
const SECRET_SETTING =
  /(?:pass|secret|token|key)[\w-]*(?<!path|file|dir|name)["']?[ \t]*[=:][ \t]*["']?([^\s"',]+)/gi
/** Matches a long word that contains a digit, unless it is part of a path or a host name. */
const RANDOM_WORD = /(?<![\w+/.-])(?=[\w+/-]*\d)\w[\w+/-]{19,}(?![\w+/.-])=*/g

/** Masks the cluster's keys, configured credentials and KV values in the output of applications. */
export class Redactor {
  readonly #known: readonly Secret[]
  readonly #values = new Set<string>()

  /** @param known the cluster's secrets; later additions to this array are masked too */
  constructor(known: readonly Secret[]) {
    this.#known = known
  }

  redact(text: string): string {
    const secrets = [...this.#known, ...[...this.#values].map((value) => new Secret(value))]
    return maskSecrets(stripVTControlCharacters(text), secrets).replace(SECRET_ID, '[secret]')
  }

  /** Collects likely secrets: one-word files, settings such as `password`, and random strings. */
  addFiles(files: readonly File[]): void {
    for (const text of files.map(({ content }) => String(content).trim())) {
      if (!/\s/.test(text)) this.#add(text)
      for (const [, value = ''] of text.matchAll(SECRET_SETTING)) this.#add(value)
      for (const [word] of text.matchAll(RANDOM_WORD)) this.#add(word)
    }
  }

  /** Collects the KV values, because an application may log what it reads. */
  async addStoredValues(
    stored: AsyncIterable<readonly [path: string, data: unknown]>,
  ): Promise<void> {
    let count = 0
    for await (const [, data] of stored) {
      this.#addValues(data)
      if (++count === MAX_SECRETS) return
    }
  }

  #addValues(value: unknown): void {
    if (typeof value !== 'object') for (const line of String(value).split('\n')) this.#add(line)
    else for (const each of Object.values(value ?? {})) this.#addValues(each)
  }

  #add(value: string): void {
    if (value.length >= MIN_LENGTH) this.#values.add(value)
  }
}
