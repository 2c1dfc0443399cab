import { createKmsClient } from '../../cluster/aws/aws.ts'
import type { ClusterData } from '../../cluster/cluster.ts'
import { createTransitApi, type TransitData } from '../../cluster/transit.ts'
import { DECRYPT } from '../../cluster/vault/transit.ts'
import { decodeFields } from '../../lib/protobuf.ts'
import type { Secret } from '../../lib/secret.ts'
import { decrypt, type Unwrap } from './barrier.ts'

export type SealData = Pick<ClusterData, 'options' | 'awsUrl' | 'transit' | 'keys'>

/** Returns a function that decrypts with the sandbox's seal. */
export function createUnwrap({ options, awsUrl, transit, keys }: SealData): Unwrap {
  if (options.seal === 'shamir') return withShares(keys)
  return options.seal === 'transit' && transit
    ? withTransit(transit)
    : withKms(awsUrl, options.names?.region)
}

/** Protobuf field numbers of `BlobInfo` and its `KeyInfo`. */
const BLOB = { ciphertext: 1, nonce: 2, keyInfo: 5, wrappedKey: 5 }

const readBytesField = (message: Buffer, number: number): Buffer =>
  decodeFields(message, number)[0] ?? Buffer.alloc(0)

/** Decrypts with a Shamir seal. @param shares at least as many as the threshold */
export const withShares =
  (shares: readonly Secret[]): Unwrap =>
  async (blob) => {
    const parts = shares.map((share) => Buffer.from(share.reveal(), 'base64'))
    return decrypt(combine(parts), readBytesField(blob, BLOB.ciphertext))
  }

/** Decrypts with a KMS seal, which uses envelope encryption: KMS decrypts only the data key. */
const withKms =
  (awsUrl: string, region?: string): Unwrap =>
  async (blob) => {
    using kms = await createKmsClient(awsUrl, region)
    const CiphertextBlob = readBytesField(readBytesField(blob, BLOB.keyInfo), BLOB.wrappedKey)
    const { Plaintext = new Uint8Array() } = await kms.decrypt({ CiphertextBlob })
    const encrypted = [readBytesField(blob, BLOB.nonce), readBytesField(blob, BLOB.ciphertext)]
    return decrypt(Plaintext, Buffer.concat(encrypted))
  }

const withTransit =
  ({ endpoint, token }: TransitData): Unwrap =>
  async (blob) => {
    const api = createTransitApi(endpoint).withToken(token)
    const body = { ciphertext: String(readBytesField(blob, BLOB.ciphertext)) }
    const { data } = await api.call<{ data: { plaintext: string } }>('POST', DECRYPT, { body })
    return Buffer.from(data.plaintext, 'base64')
  }

/**
 * Combines Shamir shares by Lagrange interpolation at 0 in GF(2^8), byte by byte. The last byte of
 * a share is its x coordinate. A single share is the key itself.
 */
function combine(shares: readonly Buffer[]): Buffer {
  const [first] = shares as [Buffer]
  if (shares.length === 1) return first
  const xs = shares.map((share) => share.at(-1) as number)
  const weights = xs.map((x) =>
    xs
      .filter((other) => other !== x)
      .reduce((product, other) => multiply(product, divide(other, other ^ x)), 1),
  )
  const byteAt = (at: number) =>
    shares.reduce((sum, share, i) => sum ^ multiply(share[at] as number, weights[i] as number), 0)
  return Buffer.from(Array.from({ length: first.length - 1 }, (_, at) => byteAt(at)))
}

/** Multiplies in GF(2^8), modulo the AES polynomial. */
const multiply = (a: number, b: number): number =>
  b === 0 ? 0 : (b & 1 ? a : 0) ^ multiply((a << 1) ^ (a & 0x80 ? 0x11b : 0), b >> 1)

const divide = (a: number, b: number): number =>
  Array.from({ length: 256 }).findIndex((_, quotient) => multiply(quotient, b) === a)
