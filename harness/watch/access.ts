import type { z } from 'zod'
import { runProgram } from '../lib/command.ts'
import { Secret } from '../lib/secret.ts'
import { minutes, seconds } from '../lib/time.ts'
import { isBug, pause } from '../lib/until.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import type { VaultApi } from '../vault/api.ts'

/** A login that fails again and again may lock its role. */
const COMMAND_EVERY_MS = seconds(10)

type Source = {
  /** Prints a token. Missing: it is in `VAULT_TOKEN`. */
  readonly command: string | undefined
  /** The working directory of that command. */
  readonly folder: string
}

/** The token of a watch. It is renewed, and replaced when it ends or a restore has lost it. */
export class Token {
  /** Each one that it has had. None may appear in the record. */
  readonly all: Secret[] = []
  readonly #source: Source
  #fetchedAt = 0

  private constructor(source: Source) {
    this.#source = source
  }

  /** @throws {WrongInput} if there is none */
  static async fetch(source: Source): Promise<Token> {
    const token = new Token(source)
    await token.#fetch()
    return token
  }

  get current(): Secret {
    return this.all.at(-1) as Secret
  }

  /** Runs the command again, unless it has just run. If that fails, the old token stays. */
  async replace(): Promise<void> {
    if (performance.now() - this.#fetchedAt < COMMAND_EVERY_MS) return
    await this.#fetch().catch(ignoreFailure)
  }

  /** Renews it at half of its TTL, until `signal` aborts. Near its maximum TTL, it is replaced. */
  async keepAlive(anonymous: VaultApi, signal: AbortSignal): Promise<void> {
    const call = <T>(method: string, path: string) =>
      anonymous.withToken(this.current).call<T>(method, `auth/token/${path}`, { signal })
    type Lookup = { readonly data: { readonly ttl: number; readonly creation_ttl: number } }
    const lookUp = async () => (await call<Lookup>('GET', 'lookup-self')).data
    const refresh = async (): Promise<number> => {
      let { ttl, creation_ttl: full } = await lookUp()
      if (full === 0) return minutes(5) // it never expires, but its replacement may
      if (ttl > full / 2) return seconds(ttl - full / 2)
      await call('POST', 'renew-self').catch(ignoreFailure)
      ttl = (await lookUp()).ttl
      if (ttl <= full / 2) await this.replace()
      return seconds(ttl / 4)
    }
    while (!signal.aborted) {
      const waitMs = (await refresh().catch(ignoreFailure)) ?? seconds(2)
      await pause(Math.min(minutes(5), Math.max(1000, waitMs)), signal).catch(() => {})
    }
  }

  async #fetch(): Promise<void> {
    const { command, folder } = this.#source
    this.#fetchedAt = performance.now()
    const text =
      command === undefined
        ? process.env.VAULT_TOKEN
        : await runProgram('sh', ['-c', command], { cwd: folder, withinMs: minutes(2) }).catch(
            () => {
              // Its output may have the token.
              throw new WrongInput('its token-command has failed; run it yourself to see why')
            },
          )
    const value = text?.trim() ?? ''
    if (!/^[!-~]+$/.test(value)) {
      throw new WrongInput(
        command === undefined
          ? 'there is no token: set VAULT_TOKEN, or add token-command'
          : 'its token-command must print a token, and nothing else',
      )
    }
    if (value !== this.all.at(-1)?.reveal()) this.all.push(new Secret(value))
  }
}

/**
 * Validates a response of the user's cluster.
 * @param what names the request
 * @throws an error that quotes nothing from the response
 */
export function parseResponse<T>(schema: z.ZodType<T>, response: unknown, what: string): T {
  const { success, data } = schema.safeParse(response)
  if (!success) throw new Error(`the response to ${what} is not valid for Vault or OpenBao`)
  return data
}

/** Each call fails during an outage. The probes record that. */
export function ignoreFailure(error: unknown): undefined {
  if (isBug(error)) throw error
}
