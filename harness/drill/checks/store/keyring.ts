/** Finds the keys that decrypt a cluster's storage, also after a rotation and while its seal is down. */

import { splitSealedValues } from '../../../cluster/snapshot/snapshot.ts'
import { NotYet } from '../../../lib/until.ts'
import { decrypt, HEADER_BYTES, type Unwrap } from '../../../sandbox/synthetic/barrier.ts'

/** The stored values by their keys, as they are on the disk. */
export type RawEntries = ReadonlyMap<string, Buffer>

type StoredKeyring = { MasterKey: string; Keys: { Term: number; Value: string }[] }

/** Each of these has the root key, encrypted with the newest key of the keyring. */
const ROOT_KEY_ENTRIES = ['core/master', 'core/root-key']

export class Keyring {
  readonly #unwrap: Unwrap
  /** A restore brings an earlier root key back, so all of them are kept. */
  readonly #rootKeys = new Set<string>()
  #keys = new Map<number, Buffer>()

  constructor(unwrap: Unwrap) {
    this.#unwrap = unwrap
  }

  /**
   * Reads the keyring among these entries. Only the first call needs the seal, and one after both
   * keys were rotated.
   * @throws {NotYet} if the entries are those of another cluster, as before a restore
   */
  async load(entries: RawEntries): Promise<void> {
    const stored = entries.get('core/keyring')
    if (stored === undefined) throw new NotYet('the leader has stored no keyring')
    const open = (rootKey: string) =>
      tryToDecrypt(Buffer.from(rootKey, 'base64'), 'core/keyring', stored)
    const announced = ROOT_KEY_ENTRIES.flatMap((key) => {
      const text = this.decrypt(key, entries.get(key))
      return text ? (JSON.parse(String(text)).Value as string) : []
    })
    const text =
      [...this.#rootKeys, ...announced].map(open).find(Boolean) ?? open(await this.#unseal(entries))
    if (text === undefined) throw new NotYet('the root key does not open the keyring')
    const { MasterKey, Keys }: StoredKeyring = JSON.parse(String(text))
    const keys = new Map(Keys.map(({ Term, Value }) => [Term, Buffer.from(Value, 'base64')]))
    if (this.#keys.get(1)?.equals(keys.get(1) as Buffer) === false) {
      throw new NotYet('the cluster was initialized again, and no backup is restored')
    }
    this.#rootKeys.add(MasterKey)
    this.#keys = keys
  }

  async #unseal(entries: RawEntries): Promise<string> {
    const [blob] = splitSealedValues(entries.get('core/hsm/barrier-unseal-keys') ?? Buffer.alloc(0))
    return JSON.parse(String(await this.#unwrap(blob as Buffer)))[0]
  }

  /** The number of the newest key, which each rotation raises. */
  get term(): number {
    return Math.max(...this.#keys.keys())
  }

  /** Returns `undefined` for a value that no key of the keyring has encrypted. */
  decrypt(key: string, value: Buffer | undefined): Buffer | undefined {
    const secret = value && value.length > HEADER_BYTES && this.#keys.get(value.readUInt32BE())
    return secret ? tryToDecrypt(secret, key, value) : undefined
  }
}

function tryToDecrypt(secret: Buffer, key: string, value: Buffer): Buffer | undefined {
  try {
    return decrypt(secret, value.subarray(HEADER_BYTES), key)
  } catch {
    return undefined
  }
}
