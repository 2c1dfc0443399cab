import { Secret } from '../../lib/secret.ts'
import { type VaultApi, VaultError } from './api.ts'

type RootGeneration = {
  readonly nonce: string
  readonly otp: string
  readonly encoded_token: string
}

/**
 * Generates a root token from key shares, cancelling any attempt in progress.
 * @param api the API of the leader
 * @returns `undefined` if there are too few shares
 * @throws {VaultError} with status 400 for wrong shares
 */
export async function generateRootToken(
  api: VaultApi,
  shares: readonly Secret[],
): Promise<Secret | undefined> {
  if (shares.length === 0) return undefined
  const cancel = (path: string) => api.call('DELETE', `${path}/attempt`).then(() => path)
  // By default, OpenBao offers only `sys/generate-root-token`, which requires a token.
  const path = await cancel('sys/generate-root').catch((error) => {
    if (!(error instanceof VaultError && [404, 405].includes(error.status))) throw error
    return cancel('sys/generate-root-token')
  })
  const put = async (step: string, body: object) => {
    const response = await api.call<RootGeneration & { data?: RootGeneration }>(
      'PUT',
      `${path}/${step}`,
      {
        body,
      },
    )
    return response.data ?? response
  }
  const { nonce, otp } = await put('attempt', {})
  try {
    for (const share of shares) {
      const { encoded_token: encoded } = await put('update', { key: share.reveal(), nonce })
      if (!encoded) continue
      const root = Buffer.from(encoded, 'base64').map((byte, i) => byte ^ otp.charCodeAt(i))
      return new Secret(Buffer.from(root).toString())
    }
    return undefined
  } finally {
    await cancel(path)
  }
}
