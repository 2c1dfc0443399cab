import { setTimeout as sleep } from 'node:timers/promises'
import { done, failed, type Stub, Unsupported } from '../../cluster/stubs/stub.ts'
import { Secret } from '../../lib/secret.ts'
import { DRILL_SECRETS } from '../substitutions.ts'

type OperatorSecrets = { readonly rootToken: Secret | undefined; readonly keys: readonly Secret[] }

/**
 * The secrets that an operator would have during a procedure: the original cluster's root token and
 * key shares (the "safe"), and whatever the procedure has printed. No server is asked for keys.
 */
export class Keyring {
  readonly #safe: OperatorSecrets
  readonly #screen: () => string
  /** The number of shares that each `next-…` name has returned so far. */
  readonly #given = new Map<string, number>()

  /** @param screen all that the procedure has printed so far */
  constructor(safe: OperatorSecrets, screen: () => string) {
    this.#safe = safe
    this.#screen = screen
  }

  /** Returns the value of `drill-secret NAME`, or `undefined` if an operator would not have it. */
  find(name: string, label = ''): string | undefined {
    if (name === 'printed') {
      const pattern = new RegExp(
        `^\\s*"?${RegExp.escape(label)}"?(?::\\s*|\\s{2,})"?([^\\s",]+)`,
        'gim',
      )
      return [...this.#screen().matchAll(pattern)].at(-1)?.[1]
    }
    const { rootToken, keys } = name.includes('new-')
      ? findPrintedSecrets(this.#screen())
      : this.#safe
    if (name.endsWith('root-token')) return rootToken?.reveal()
    if (!name.startsWith('next-')) return keys[Number(/\d+$/.exec(name)) - 1]?.reveal()
    // Hand out the shares round-robin, so that consecutive calls get different shares.
    const given = this.#given.get(name) ?? 0
    if (keys.length > 0) this.#given.set(name, given + 1)
    return keys[given % keys.length]?.reveal()
  }
}

const SHARE = /[A-Za-z\d+/]{43}[A-Za-z\d+/=]/g
/** Matches the key shares that `init` or `rekey` prints: as a table, as JSON, or one per line. */
const SHARES = new RegExp(
  `(?:^(?:.*\\bKey \\d+: )?${SHARE.source}\\r?$\\n?)+|keys_b(?:ase)?64":\\s*\\[\\s*"[^\\]]+`,
  'gm',
)
const ROOT_TOKEN = /(?:Root Token: +|"root_token": *")([\w.-]+)|^((?:hv)?s\.[\w-]{20,})\r?$/gm

/** Returns the last root token and the last set of key shares in a procedure's output. */
export function findPrintedSecrets(output: string): OperatorSecrets {
  const [, labelled, token = labelled] = [...output.matchAll(ROOT_TOKEN)].at(-1) ?? []
  const keys = output.match(SHARES)?.at(-1)?.match(SHARE) ?? []
  return {
    rootToken: token === undefined ? undefined : new Secret(token),
    keys: keys.map((key) => new Secret(key)),
  }
}

/** Creates the stub state that holds the keyring of the running procedure. */
export const createKeyringState = (): { keyring?: Keyring } => ({})

/** How long to wait for the previous command's output, which arrives on another connection. */
const OUTPUT_DELAY_MS = 200

export const drillSecret: Stub<readonly [name: string, label?: string | undefined]> = {
  names: ['drill-secret'],
  parse([name = '', label]) {
    const form = label === undefined ? name.replace(/-[1-9]\d*$/, '-N') : `${name} LABEL`
    if (Object.hasOwn(DRILL_SECRETS, form)) return [name, label]
    const names = Object.keys(DRILL_SECRETS).join(', ')
    throw new Unsupported(`drill-secret has no "${name}"; it has: ${names}`, { word: name })
  },
  async run([name, label], { state }) {
    const isFromScreen = name === 'printed' || name.includes('new-')
    if (isFromScreen) await sleep(OUTPUT_DELAY_MS)
    const value = state(createKeyringState).keyring?.find(name, label)
    if (value !== undefined) return done(`${value}\n`)
    const why = isFromScreen ? 'the procedure has not printed it' : 'the cluster has no such share'
    return failed(`drill-secret: a person would not have ${label ?? name}: ${why}`, 1)
  },
}
