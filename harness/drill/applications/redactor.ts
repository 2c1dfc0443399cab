import { stripVTControlCharacters } from 'node:util'
import type { Cluster } from '../../cluster/cluster.ts'
import { listKeys, type VaultApi, VaultError } from '../../cluster/vault/api.ts'
import type { File } from '../../lib/files.ts'
import { maskSecrets, Secret } from '../../lib/secret.ts'
import { SYNTHETIC } from '../../sandbox/synthetic/kinds.ts'
import { CLOCK_FOLDER } from './clock.ts'

/** A shorter value would mask ordinary words and numbers. */
const MIN_LENGTH = 6
const MAX_SECRETS = 1000

/** Folders of `secret/` that only the drill writes. They would use up the limit. */
const OF_DRILL = ['journal', 'register', 'deleted', CLOCK_FOLDER, SYNTHETIC].map(
  (name) => `secret/${name}/`,
)

/** An application may get a secret ID from elsewhere than its files. In other output, a UUID is a name. */
const SECRET_ID = /\b[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}\b/gi

/** `password = "…"`, but not `secret_id_file_path = "…"`. */
const SECRET_SETTING =
  /(?:pass|secret|token|key)[\w-]*(?<!path|file|dir|name)["']?[ \t]*[=:][ \t]*["']?([^\s"',]+)/gi
/** A long word with a digit that is no part of a path or a host name. */
const RANDOM_WORD = /(?<![\w+/.-])(?=[\w+/-]*\d)\w[\w+/-]{19,}(?![\w+/.-])=*/g

/** Masks secrets in the output of applications: those of the cluster, of their files, and in KV. */
export class Redactor {
  readonly #known: readonly Secret[]
  readonly #values = new Set<string>()

  /** @param known it may grow */
  constructor(known: readonly Secret[]) {
    this.#known = known
  }

  redact(text: string): string {
    const secrets = [...this.#known, ...[...this.#values].map((value) => new Secret(value))]
    return maskSecrets(stripVTControlCharacters(text), secrets).replace(SECRET_ID, '[secret]')
  }

  /** Learns a file of one word, settings with names such as `password`, and random words. */
  addFiles(files: readonly File[]): void {
    for (const text of files.map(({ content }) => String(content).trim())) {
      if (!/\s/.test(text)) this.#add(text)
      for (const [, value = ''] of text.matchAll(SECRET_SETTING)) this.#add(value)
      for (const [word] of text.matchAll(RANDOM_WORD)) this.#add(word)
    }
  }

  /** Learns the values in the KV engines of the root namespace. An application may log what it read. */
  async addStoredValues(cluster: Cluster): Promise<void> {
    type Mount = { readonly type: string; readonly options: { readonly version?: string } | null }
    const api = cluster.vault('balancer')
    const { data } = await api.call<{ data: Record<string, Mount> }>('GET', 'sys/mounts')
    for (const [mount, { type, options }] of Object.entries(data)) {
      if (type !== 'kv') continue
      const [lists, reads] = options?.version === '2' ? ['metadata/', 'data/'] : ['', '']
      const paths = ['']
      for (const path of paths) {
        const url = (kind: string) => encodeURI(`${mount}${kind}${path}`)
        if (OF_DRILL.includes(`${mount}${path}`)) continue
        if (path !== '' && !path.endsWith('/'))
          this.#addValues(await read(api, url(reads), !!reads))
        else if (paths.length < MAX_SECRETS) {
          paths.push(...(await listKeys(api, url(lists))).map((key) => `${path}${key}`))
        }
      }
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

/** `null`: it is deleted. */
async function read(api: VaultApi, path: string, isVersioned: boolean): Promise<unknown> {
  try {
    const { data } = await api.call<{ data: { data?: unknown } }>('GET', path)
    return isVersioned ? data.data : data
  } catch (error) {
    if (error instanceof VaultError && error.status === 404) return null
    throw error
  }
}
