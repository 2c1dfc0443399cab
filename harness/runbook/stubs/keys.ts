import { setTimeout as sleep } from 'node:timers/promises'
import { done, failed, type Stub, Unsupported } from '../../cluster/stubs/stub.ts'
import { Secret } from '../../lib/secret.ts'
import { DRILL_SECRETS } from '../substitutions.ts'

type Held = { readonly rootToken: Secret | undefined; readonly keys: readonly Secret[] }

/**
 * What a person has during one procedure: the token and key shares of the original cluster from the safe,
 * and whatever is on the screen. It never asks a server which key would be right.
 */
export class Keyring {
  readonly #safe: Held
  readonly #screen: () => string
  /** How many shares `next-…` has given. */
  readonly #given = new Map<string, number>()

  /** @param screen all that the procedure has printed so far */
  constructor(safe: Held, screen: () => string) {
    this.#safe = safe
    this.#screen = screen
  }

  /** The value of `drill-secret NAME`. `undefined`: a person would not have it. */
  find(name: string, label = ''): string | undefined {
    if (name === 'printed') {
      const pattern = new RegExp(
        `^\\s*"?${RegExp.escape(label)}"?(?::\\s*|\\s{2,})"?([^\\s",]+)`,
        'gim',
      )
      return [...this.#screen().matchAll(pattern)].at(-1)?.[1]
    }
    const { rootToken, keys } = name.includes('new-') ? printedSecrets(this.#screen()) : this.#safe
    if (name.endsWith('root-token')) return rootToken?.reveal()
    if (!name.startsWith('next-')) return keys[Number(/\d+$/.exec(name)) - 1]?.reveal()
    // The holders take turns, so any run of calls up to their number gives different shares.
    const given = this.#given.get(name) ?? 0
    if (keys.length > 0) this.#given.set(name, given + 1)
    return keys[given % keys.length]?.reveal()
  }
}

const SHARE = /[A-Za-z\d+/]{43}[A-Za-z\d+/=]/g
/** The table of `init` or `rekey`, their JSON, or one share in each line. */
const SHARES = new RegExp(
  `(?:^(?:.*\\bKey \\d+: )?${SHARE.source}\\r?$\\n?)+|keys_b(?:ase)?64":\\s*\\[\\s*"[^\\]]+`,
  'gm',
)
const ROOT_TOKEN = /(?:Root Token: +|"root_token": *")([\w.-]+)|^((?:hv)?s\.[\w-]{20,})\r?$/gm

/** The last root token and the last set of key shares in the output of a procedure. */
export function printedSecrets(output: string): Held {
  const [, labelled, token = labelled] = [...output.matchAll(ROOT_TOKEN)].at(-1) ?? []
  const keys = output.match(SHARES)?.at(-1)?.match(SHARE) ?? []
  return {
    rootToken: token === undefined ? undefined : new Secret(token),
    keys: keys.map((key) => new Secret(key)),
  }
}

/** The keyring of the procedure that is running. Outside of one, nothing is on the screen. */
export const currentKeyring = (): { keyring?: Keyring } => ({})

/** The output of the command before travels on another connection. */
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
    const value = state(currentKeyring).keyring?.find(name, label)
    if (value !== undefined) return done(`${value}\n`)
    const why = isFromScreen ? 'the procedure has not printed it' : 'the cluster has no such share'
    return failed(`drill-secret: a person would not have ${label ?? name}: ${why}`, 1)
  },
}
