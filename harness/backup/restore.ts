import type { Snapshot, StoredSeal } from '../cluster/snapshot/snapshot.ts'
import { health, initialize, type VaultApi, VaultError } from '../cluster/vault/api.ts'
import { compareVersions } from '../cluster/vault/products.ts'
import { getErrorMessage, getErrorReason, isBug } from '../lib/error-message.ts'
import { ExplainedError } from '../lib/explained-error.ts'
import { markForeign } from '../lib/foreign-text.ts'
import type { Progress } from '../lib/progress.ts'
import type { Secret } from '../lib/secret.ts'
import { minutes, seconds } from '../lib/time.ts'
import { NotYet, pause, until } from '../lib/until.ts'
import { type IsolatedServer, ReadOnlyFolder, ServerFailed } from './isolated-server.ts'
import { formatVaultErrors, UNDECRYPTABLE } from './requests.ts'
import { CutOff, upload } from './upload.ts'

/** The timeout of a restore, long enough for a snapshot of many GB. */
const RESTORE_MS = minutes(15)

/** The errors of the barrier, when the root key does not decrypt the keyring. */
const KEYRING_ERROR = /unseal failed, invalid key|term mis-match|keyring/i

/** The snapshot cannot be restored, even with the right keys. Other errors leave it untested. */
export class RestoreFailed extends ExplainedError {
  override readonly name = 'RestoreFailed'
}

/**
 * Restores a snapshot into a new server, which is then the leader and has loaded everything.
 * @param path the local snapshot file
 * @param shares the snapshot's unseal keys; ignored with auto-unseal
 * @returns the server, which is another one if an audit device has needed a further folder
 * @throws {RestoreFailed} after the right keys were tried; {CutOff} when a limit ends the upload
 */
export async function restore(...args: Parameters<typeof restoreOnce>): Promise<IsolatedServer> {
  const [server, ...rest] = args
  try {
    await restoreOnce(...args)
    return server
  } catch (error) {
    if (!(error instanceof ReadOnlyFolder)) throw error
    return restore(await server.startWith(error), ...rest)
  }
}

async function restoreOnce(
  server: IsolatedServer,
  path: string,
  { seal, version: needed = '' }: Snapshot & { readonly seal: StoredSeal },
  shares: readonly Secret[],
  progress: Progress = () => {},
): Promise<void> {
  const { api, version, autoUnseal, signal } = server
  if (compareVersions(version, needed) < 0) {
    throw new Error(
      `version ${needed} wrote the snapshot, and this server has only ${version}: name a newer one with --image or --binary`,
    )
  }
  const isShamir = seal.type === 'shamir'
  // Initialize with the snapshot's key threshold, because a restore does not change it.
  const initial = await initialize(api, isShamir ? 'shamir' : 'awskms', signal, seal)
  if (isShamir) await unseal(api, initial.keys.slice(0, seal.threshold))
  await waitUntil('leader', server)
  let areKeysRight = !isShamir // the server has just used its seal
  try {
    const token = initial.rootToken
    await upload(server.listener, { path, token, isForced: isShamir, signal, progress })
    progress(() => 'the server loads the data')
    // The restore is asynchronous. With other unseal keys, the server then seals itself.
    if (isShamir) {
      await waitUntil('sealed', server)
      await unseal(api, shares, signal).catch((cause) => {
        const why = getErrorMessage(cause)
        // Wrong keys fail earlier: at the root key, which they encrypt.
        areKeysRight = cause instanceof ServerFailed || KEYRING_ERROR.test(why)
        if (cause instanceof ServerFailed) throw cause
        if (areKeysRight) throw new Error(`the keyring cannot be decrypted: ${why}`, { cause })
        throw new Error(
          `these keys do not unseal the snapshot, so a rekey may have replaced them: ${why}`,
          { cause },
        )
      })
      areKeysRight = true
    }
    const probe = async () => {
      const hasInitialData = await acceptsToken(api.withToken(token)).catch(async (error) => {
        // A server without a working audit device refuses every request.
        if (error instanceof VaultError && error.status === 500) await server.receiveAudit()
        throw error
      })
      if (hasInitialData) throw new NotYet('the server still has its initial data')
    }
    await waitFor('the server has the data of the snapshot', probe, server)
    await waitUntil('leader', server)
  } catch (error) {
    if (signal.aborted && !(signal.reason instanceof ServerFailed)) throw signal.reason
    await autoUnseal?.check() // the seal's token may have expired since the start
    const message = getErrorMessage(error)
    if (message.includes('could not verify hash file') && !autoUnseal?.isKeyOfSnapshot) {
      const question = 'Does the stanza name the key that was in use when it was saved?'
      const reason = { because: 'the seal cannot decrypt the snapshot', explanation: [question] }
      throw new ExplainedError(reason, { cause: error, separator: '. ' })
    }
    const isOfHost = message.includes('no space left') || error instanceof AuditUnreachable
    if (!areKeysRight || isOfHost || error instanceof CutOff || isBug(error)) throw error
    throw new RestoreFailed(getErrorReason(error), { cause: error })
  }
}

/** Waits for a restarted server to become leader. Under Shamir, unseals it first. */
export async function resumeAfterRestart(
  server: IsolatedServer,
  { type }: StoredSeal,
  shares: readonly Secret[],
): Promise<void> {
  if (type === 'shamir') await unseal(server.api, shares, server.signal)
  await waitUntil('leader', server)
}

/** Checks that the server is still the leader. @throws {RestoreFailed} with the server's error */
export const checkHealth = (server: IsolatedServer): Promise<void> =>
  waitUntil('leader', server).catch((cause) => {
    throw cause instanceof ServerFailed ? new RestoreFailed(cause.reason, { cause }) : cause
  })

async function waitUntil(wanted: 'leader' | 'sealed', server: IsolatedServer): Promise<void> {
  const probe = async () => {
    const seen = await health(server.api)
    // Unlike `health`, this throws the error of the server.
    if (seen === 'failing') await server.api.call('GET', 'sys/health')
    if (seen !== wanted) throw new NotYet(`it is ${seen}`)
    // One damaged lease makes a leader seal itself (hashicorp/vault #29908).
    if (seen === 'leader' && !server.isLoaded()) throw new NotYet('it is still loading its leases')
  }
  await waitFor(`the server is ${wanted}`, probe, server)
}

/**
 * How long and how often a server that has loaded its data may respond with 500 in a row. The name of
 * a redirected audit collector resolves only after 5 s, because Go caches /etc/hosts.
 */
const PATIENCE = { ms: seconds(12), responses: 10 }

/** Waits as long as a restore may take, but not for a server that fails each request. */
async function waitFor(what: string, probe: () => Promise<void>, server: IsolatedServer) {
  const hopeless = new AbortController()
  let failedAt: number[] = []
  const probeAndCount = () =>
    probe().catch(async (error) => {
      const isFailing = error instanceof VaultError && error.status === 500 && server.isLoaded()
      if (!isFailing) failedAt = []
      else if (failedAt.push(performance.now()) >= PATIENCE.responses) {
        const isOver = performance.now() - Number(failedAt[0]) >= PATIENCE.ms
        if (isOver) hopeless.abort(explainFailing(error, await server.lastError()))
      }
      throw error
    })
  const signal = AbortSignal.any([server.signal, hopeless.signal])
  await until(what, probeAndCount, { withinMs: RESTORE_MS, signal })
}

/** An audit device needs something of the user's hosts, such as a Unix socket. */
class AuditUnreachable extends ExplainedError {
  override readonly name = 'AuditUnreachable'
}

function explainFailing(response: VaultError, logged: string): Error {
  const explanation = [logged ? markForeign(logged) : formatVaultErrors(response)]
  // A device also fails if its salt is damaged.
  if (/\baudit/.test(logged) && !UNDECRYPTABLE.test(logged)) {
    const because = 'no audit device of the snapshot works in the isolated server'
    const advice = 'enable a file audit device too, because one working device is enough'
    return new AuditUnreachable({ because, explanation: [...explanation, advice] })
  }
  return new ServerFailed({ because: 'the server fails each request', explanation })
}

/** Unseals the server, with retries: it discards keys that arrive while it is still sealing. */
async function unseal(api: VaultApi, keys: readonly Secret[], signal?: AbortSignal): Promise<void> {
  for (let attempt = 1; attempt <= 5; attempt++) {
    await api.call('PUT', 'sys/unseal', { body: { reset: true } })
    for (const key of keys) {
      if (await isUnsealedBy(key, api)) return
    }
    await pause(1000, signal)
  }
  throw new Error('the server stays sealed. Was a key given twice?')
}

/** Submits a key. A server that it unseals may still respond with an error about its damaged data. */
async function isUnsealedBy(key: Secret, api: VaultApi): Promise<boolean> {
  try {
    const body = { key: key.reveal() }
    return !(await api.call<{ sealed: boolean }>('PUT', 'sys/unseal', { body })).sealed
  } catch (error) {
    const isOfServer = error instanceof VaultError && error.status === 500
    if (isOfServer && (await health(api).catch(() => 'sealed')) !== 'sealed') return true
    throw error
  }
}

export async function acceptsToken(api: VaultApi): Promise<boolean> {
  try {
    await api.call('GET', 'auth/token/lookup-self')
    return true
  } catch (error) {
    if (error instanceof VaultError && error.status === 403) return false
    throw error
  }
}
