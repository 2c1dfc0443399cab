import { readFileSync } from 'node:fs'
import { DescribeKeyCommand, KMSClient } from '@aws-sdk/client-kms'
import { Secret } from '../lib/secret.ts'
import { messageOf } from '../lib/until.ts'
import type { KmsAccess } from './isolated-server.ts'

/** Client settings for the user's AWS account: what works for the `aws` command works here. */
export function settings() {
  // The command reads these, and the SDK does not.
  const { AWS_DEFAULT_REGION, AWS_DEFAULT_PROFILE, AWS_CA_BUNDLE } = process.env
  if (AWS_DEFAULT_REGION) process.env.AWS_REGION ||= AWS_DEFAULT_REGION
  if (AWS_DEFAULT_PROFILE) process.env.AWS_PROFILE ||= AWS_DEFAULT_PROFILE
  const ca = AWS_CA_BUNDLE ? { ca: readFileSync(AWS_CA_BUNDLE) } : {}
  return { maxAttempts: 2, requestHandler: { httpsAgent: { proxyEnv: process.env, ...ca } } }
}

/** The way out when the `aws` command has credentials that the SDK does not find. */
export const advice = (command: string): string =>
  `If "aws ${command}" works, run this first: eval "$(aws configure export-credentials --format env)"`

/** A first call shows where the KMS is. @throws when the key cannot be used, with the way out. */
export async function accessToKms(keyId: string): Promise<KmsAccess> {
  const [, region] = /^arn:[^:]+:kms:([^:]+)/.exec(keyId) ?? []
  const client = new KMSClient({ ...settings(), ...(region && { region }) })
  let endpoint = new URL('https://unknown')
  client.middlewareStack.add(
    (next) => (args) => {
      const { protocol, hostname, port } = args.request as URL
      endpoint = new URL(`${protocol}//${hostname}:${port ?? ''}`)
      return next(args)
    },
    { step: 'finalizeRequest' },
  )
  try {
    const { KeyMetadata } = await client.send(new DescribeKeyCommand({ KeyId: keyId }))
    if (KeyMetadata?.KeyState !== 'Enabled') throw new Error(`it is ${KeyMetadata?.KeyState}`)
  } catch (cause) {
    const command = `kms describe-key --key-id ${keyId}`
    throw new Error(
      `it needs the KMS key ${keyId}, which cannot be used: ${messageOf(cause)}. ${advice(command)}`,
      { cause },
    )
  }
  const { accessKeyId, secretAccessKey, sessionToken } = await client.config.credentials()
  return {
    keyId,
    region: await client.config.region(),
    endpoint,
    accessKeyId,
    secretAccessKey: new Secret(secretAccessKey),
    sessionToken: sessionToken ? new Secret(sessionToken) : undefined,
  }
}
