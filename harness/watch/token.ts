import { z } from 'zod'
import type { VaultApi } from '../cluster/vault/api.ts'
import { runProgram } from '../lib/command.ts'
import { isBug } from '../lib/error-message.ts'
import { Secret } from '../lib/secret.ts'
import { formatMs, minutes, seconds } from '../lib/time.ts'
import { pause } from '../lib/until.ts'
import { WrongInput } from '../lib/wrong-input.ts'

/** The minimum interval of `token-command`. Repeated failed logins may lock the role. */
const COMMAND_EVERY_MS = seconds(10)

/** An upper bound for the read-back and the clean-up on a healthy cluster. */
const READ_BACK_MS = seconds(10)
const RENEW = 'auth/token/renew-self'

type Source = {
  /** A command that prints a token. If unset, the token comes from `VAULT_TOKEN`. */
  readonly command: string | undefined
  /** The working directory of that command. */
  readonly folder: string
}

/** The token for a watched cluster. A watch renews it, and replaces it if it expires or is refused. */
export class Token {
  /** All tokens so far, the current token last. None may appear in the record. */
  readonly all: Secret[] = []
  /** Unset if the token is never replaced. */
  readonly #source: Source | undefined
  #fetchedAt = 0

  private constructor(source?: Source) {
    this.#source = source
  }

  /** @throws {WrongInput} if no token is available */
  static async fetch(source: Source): Promise<Token> {
    const token = new Token(source)
    await token.#fetch()
    return token
  }

  /** Returns a token that is never replaced. */
  static of(secret: Secret): Token {
    const token = new Token()
    token.all.push(secret)
    return token
  }

  get current(): Secret {
    return this.all.at(-1) as Secret
  }

  /** Runs `token-command` again, unless it has just run. If that fails, the old token stays. */
  async replace(): Promise<void> {
    if (performance.now() - this.#fetchedAt < COMMAND_EVERY_MS) return
    await this.#fetch().catch(ignoreFailure)
  }

  /**
   * Checks that the token, or its replacements, can last for a watch.
   * @returns warnings for the operator
   * @throws if the token would expire earlier
   */
  async checkLifetime(anonymous: VaultApi, forMs: number): Promise<readonly string[]> {
    const api = anonymous.withToken(this.current)
    const token = await lookUpToken(api)
    if (token.num_uses !== 0) throw new Error('the token has a use limit; create one without it')
    const neededMs = forMs + READ_BACK_MS
    const lifetimeMs = await measureLifetimeMs(api, token, neededMs)
    if (lifetimeMs < neededMs) await this.#fetch()
    if (lifetimeMs < neededMs && this.all.length === 1) {
      throw new Error(
        `the token expires in ${formatMs(lifetimeMs)}, and the watch may need it for ${formatMs(neededMs)}. Shorten --for, use a token with a longer maximum TTL, or let token-command log in`,
      )
    }
    const halfMs = seconds(token.creation_ttl / 2)
    const mayExpire = halfMs > 0 && halfMs < forMs && this.#source?.command === undefined
    return [
      token.policies?.includes('root') &&
        'this is a root token; use one with only the policy of docs/guides/watch.md',
      mayExpire &&
        `the token may expire in an outage of ${formatMs(halfMs)}, or in the restore of a backup of that age`,
    ].flatMap((warning) => warning || [])
  }

  /** Until `signal` aborts, renews the token at half its TTL, and replaces it near its maximum TTL. */
  async keepAlive(anonymous: VaultApi, signal: AbortSignal): Promise<void> {
    const lookUp = () => lookUpToken(anonymous.withToken(this.current), signal)
    const refresh = async (): Promise<number> => {
      let { ttl, creation_ttl: full } = await lookUp()
      if (full === 0) return minutes(5) // it never expires, but its replacement may
      if (ttl > full / 2) return seconds(ttl - full / 2)
      await anonymous.withToken(this.current).call('POST', RENEW, { signal }).catch(ignoreFailure)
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
    if (this.#source === undefined) return
    const { command, folder } = this.#source
    this.#fetchedAt = performance.now()
    const text =
      command === undefined
        ? process.env.VAULT_TOKEN
        : await runProgram('sh', ['-c', command], { cwd: folder, withinMs: minutes(2) }).catch(
            () => {
              // The command's output may contain the token, so the message omits it.
              throw new WrongInput(
                'token-command has failed; run that command in a shell to see its error',
              )
            },
          )
    const value = text?.trim() ?? ''
    if (!/^[!-~]+$/.test(value)) {
      throw new WrongInput(
        command === undefined
          ? 'there is no token: set VAULT_TOKEN, or add token-command'
          : 'token-command must print a token, and nothing else',
      )
    }
    if (value !== this.all.at(-1)?.reveal()) this.all.push(new Secret(value))
  }
}

/** All times are in seconds. */
const TokenInfo = z.object({
  ttl: z.number(),
  creation_ttl: z.number(),
  creation_time: z.number(),
  explicit_max_ttl: z.number(),
  num_uses: z.number(),
  renewable: z.boolean().default(false),
  policies: z.array(z.string()).nullable(),
})
type TokenInfo = z.infer<typeof TokenInfo>

async function lookUpToken(api: VaultApi, signal?: AbortSignal): Promise<TokenInfo> {
  const response = await api.call('GET', 'auth/token/lookup-self', { signal })
  return parseResponse(z.object({ data: TokenInfo }), response, 'the lookup of the token').data
}

/** Measures how long the token can live by renewing it. A lookup hides the role's maximum TTL. */
async function measureLifetimeMs(
  api: VaultApi,
  token: TokenInfo,
  neededMs: number,
): Promise<number> {
  if (token.creation_ttl === 0) return Infinity
  if (!token.renewable || seconds(token.ttl) >= neededMs) return seconds(token.ttl)
  const Renewal = z.object({ auth: z.object({ lease_duration: z.number() }) })
  const renew = async (increment: number) => {
    const response = await api.call('POST', RENEW, { body: { increment } })
    return parseResponse(Renewal, response, 'the renewal of the token').auth.lease_duration
  }
  await pause(1000) // a new token at its maximum TTL would get its full TTL, as a periodic one does
  const granted = await renew(Math.ceil(neededMs / 1000) + 1)
  await renew(token.creation_ttl) // the check must not leave a long-lived token behind
  const isPeriodic = granted === token.creation_ttl
  if (!isPeriodic) return seconds(granted)
  return seconds(token.creation_time + (token.explicit_max_ttl || Infinity)) - Date.now()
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

/** Ignores any error except a bug. Requests fail during an outage, and the probes record that. */
export function ignoreFailure(error: unknown): undefined {
  if (isBug(error)) throw error
}
