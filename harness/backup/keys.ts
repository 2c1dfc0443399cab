import { createInterface } from 'node:readline'
import { Writable } from 'node:stream'
import type { StoredSeal } from '../cluster/snapshot/snapshot.ts'
import { extractKeys, extractRootTokens, parseSecretList } from '../cluster/vault/init-output.ts'
import { readDescriptor } from '../lib/descriptors.ts'
import { ExplainedError } from '../lib/explained-error.ts'
import { decodeUserText } from '../lib/read-file.ts'
import { Secret } from '../lib/secret.ts'

export type Keys = {
  /** Unseal keys for a Shamir seal. For auto-unseal, optional recovery keys. */
  readonly shares: readonly Secret[]
  readonly token: Secret | undefined
}

export type KeySource = {
  /** File descriptors. Without them, the terminal prompts for the keys. */
  readonly sharesFd?: number | undefined
  readonly tokenFd?: number | undefined
}

/** Returns the hint on how to pass keys. It prefers stdin, which npx and Docker forward. */
const howToGive = (option: string): string =>
  `${option} 0 < FILE, or ${option} 3 3< FILE when the snapshot comes through a pipe`

const tooFewKeys = (threshold: number, given: number): Error =>
  new ExplainedError({
    because: `the snapshot needs ${threshold} keys, and got ${given}`,
    explanation: [`give them with ${howToGive('--shares-fd')}`],
  })

/** @throws if unseal keys are needed, and there is no descriptor or terminal to read them from */
export function checkKeySource({ type, threshold }: StoredSeal, { sharesFd }: KeySource): void {
  const hasSource = sharesFd !== undefined || process.stdin.isTTY
  if (type === 'shamir' && !hasSource) throw tooFewKeys(threshold, 0)
}

/**
 * Reads the keys that unseal a snapshot, or prompts for them.
 * @param isTokenNeeded the user's procedure will read the restored secrets
 * @throws with a hint, if a key or token is missing or unreadable
 */
export async function askForKeys(
  { type, threshold }: StoredSeal,
  { sharesFd, tokenFd }: KeySource,
  isTokenNeeded: boolean,
  signal: AbortSignal,
): Promise<Keys> {
  let shares = readSecrets(sharesFd, extractKeys)
  let [token] = readSecrets(tokenFd, extractRootTokens)
  const askShares = (kind: string) => {
    const numbers = Array.from({ length: threshold }, (_, i) => i + 1)
    const questions = numbers.map((n) => `${kind} key ${n} of ${threshold}: `)
    return askSecrets(questions, signal)
  }
  if (process.stdin.isTTY && shares.length === 0) {
    if (type === 'shamir') {
      shares = await askShares('Unseal')
    } else if (token === undefined) {
      const question = 'A token that is older than the snapshot (Enter: use recovery keys): '
      token = (await askSecrets([question], signal))[0]
      if (token === undefined) shares = await askShares('Recovery')
    }
  }
  if (shares.length < threshold && (type === 'shamir' || shares.length > 0)) {
    throw tooFewKeys(threshold, shares.length)
  }
  if (shares.some((share) => /^wc[A-Z]MA/.test(share.reveal()))) {
    throw new Error(
      'the key shares are still encrypted: decrypt each with "base64 -d | gpg --decrypt"',
    )
  }
  if (isTokenNeeded && shares.length === 0 && token === undefined) {
    const need = 'your procedure needs a token that is older than the snapshot'
    throw new Error(`${need}: ${howToGive('--token-fd')}`)
  }
  return { shares: shares.slice(0, threshold), token }
}

/** @param find parses the output of `operator init`. In any other text, each word is a secret. */
function readSecrets(
  fd: number | undefined,
  find: (text: string) => readonly Secret[],
): readonly Secret[] {
  if (fd === undefined) return []
  let bytes: Buffer
  try {
    bytes = readDescriptor(fd)
  } catch {
    throw new Error(
      `file descriptor ${fd} cannot be read; open it, as with ${fd}< FILE. npx and Docker pass on only descriptor 0: --shares-fd 0 < FILE`,
    )
  }
  const text = decodeUserText(bytes, `the input on file descriptor ${fd}`)
  const found = find(text)
  return found.length > 0 ? found : parseSecretList(text)
}

/** Prompts at the terminal, without echo. */
async function askSecrets(
  questions: readonly string[],
  signal: AbortSignal,
): Promise<readonly Secret[]> {
  const output = new Writable({ write: (_chunk, _encoding, done) => done() })
  const terminal = createInterface({ input: process.stdin, output, terminal: true, signal })
  terminal.on('SIGINT', () => process.kill(process.pid, 'SIGINT')) // readline swallows Ctrl-C
  // `terminal.question` would lose lines when several keys are pasted at once.
  const lines = terminal[Symbol.asyncIterator]()
  const answers: Secret[] = []
  try {
    for (const question of questions) {
      process.stderr.write(question)
      const { value: answer, done } = await lines.next()
      process.stderr.write('\n')
      if (done) break
      if (answer.trim() !== '') answers.push(new Secret(answer.trim()))
    }
    return answers
  } finally {
    terminal.close()
    signal.throwIfAborted()
  }
}
