import {
  DecryptCommand,
  DescribeKeyCommand,
  type KeyMetadata,
  KMSClient,
} from '@aws-sdk/client-kms'
import type { StoredSeal } from '../../cluster/snapshot/snapshot.ts'
import { ExplainedError } from '../../lib/explained-error.ts'
import { readAwsError } from '../aws-error.ts'
import type { OwnSeal } from '../own-seal.ts'
import { RestoreFailed } from '../restore.ts'
import { buildCredentialsHint, readAwsSettings } from '../user-aws.ts'
import { parseRoute } from './route.ts'
import type { SealConnection, Stanza } from './stanza.ts'

/** Settings that would make the server read credential files or call STS. */
const HOST_SETTINGS = /^(role_|web_identity_|shared_creds_)/

/** The snapshot's key ID is untrusted, and ends up in a host name, a setting and shell hints. */
const KEY_ID = /^(arn:aws[a-z-]*:kms:[a-z]+(-[a-z]+)+-\d+:\d{12}:)?\w[\w/-]*$/

const REPLICA_REGION = /(?<=:kms:)[^:]+(?=:\d+:key\/mrk-)/

/**
 * Connects to an AWS KMS seal. Settings that the stanza omits are resolved as in the AWS CLI.
 * @throws {RestoreFailed} when the key of the snapshot is disabled, pending deletion, or deleted
 * @throws if the stanza or `ownKeys` name keys, and the snapshot's is none of them
 */
export async function connectKms(
  stanza: Stanza,
  { keyIds, ciphertexts = [] }: StoredSeal,
  ownKeys: OwnSeal['kmsKeys'],
): Promise<SealConnection> {
  const [named = ''] = keyIds
  if (!KEY_ID.test(named)) {
    throw new Error('the snapshot names no valid KMS key. Check who can write to its location')
  }
  stanza.fill('region', /^arn:[^:]+:kms:([^:]+)/.exec(named)?.[1], 'the snapshot')
  // Any replica of a multi-Region key can decrypt, so the region in the ARN may be replaced.
  const keyId = named.replace(REPLICA_REGION, stanza.get('region'))
  const configured = stanza.get('kms_key_id')
  stanza.fill('kms_key_id', keyId, 'the snapshot')
  const client = createSealClient(stanza)
  let endpoint = ''
  // The SDK reveals the resolved endpoint only during a request.
  client.middlewareStack.add(
    (next) => (args) => {
      const { protocol, hostname, port } = args.request as URL
      endpoint = new URL(`${protocol}//${hostname}:${port ?? ''}`).origin
      return next(args)
    },
    { step: 'finalizeRequest' },
  )
  const check = () => checkKey(client, keyId)
  await check()
  const ofStanza = configured ? [{ id: configured, source: 'your seal' }] : []
  await requireOwnKey(client, keyId, [...ofStanza, ...ownKeys])
  for (const ciphertext of ciphertexts) await requireTrueLabel(client, keyId, ciphertext)

  const source = 'your AWS settings'
  if (!stanza.get('access_key')) {
    const { accessKeyId, secretAccessKey, sessionToken } = await client.config.credentials()
    stanza.fill('access_key', accessKeyId, source)
    stanza.fill('secret_key', secretAccessKey, source)
    stanza.fill('session_token', sessionToken, source)
  }
  stanza.fill('region', await client.config.region(), source)
  stanza.fill('endpoint', endpoint, source)
  for (const name of stanza.settings.keys()) {
    if (HOST_SETTINGS.test(name)) stanza.remove(name, 'the server can reach only the KMS')
  }
  return {
    routes: [parseRoute(endpoint)],
    check,
    isKeyOfSnapshot: stanza.get('kms_key_id') === keyId,
  }
}

/** KMS decrypts with the key that a ciphertext names, even one of another account. */
async function requireOwnKey(client: KMSClient, keyId: string, own: OwnSeal['kmsKeys']) {
  const [first] = own
  if (first === undefined) return
  const resolve = async (KeyId: string) => {
    const { KeyMetadata: key } = await client.send(new DescribeKeyCommand({ KeyId }))
    return key?.Arn ?? KeyId
  }
  const arns = await Promise.all(own.map(({ id }) => resolve(id).catch(() => id)))
  if (arns.map(dropReplicaRegion).includes(dropReplicaRegion(await resolve(keyId)))) return
  throw new ExplainedError(
    {
      because: `the snapshot needs the KMS key ${keyId}, but ${first.source} has ${first.id}`,
      explanation: [
        'Check who can write to its location. If that key is yours, name it in the seal stanza, or else in VAULT_AWSKMS_SEAL_KEY_ID',
      ],
    },
    { separator: '. ' },
  )
}

/** Anyone can write the ID of the user's key beside a ciphertext of another key. */
async function requireTrueLabel(client: KMSClient, KeyId: string, CiphertextBlob: Buffer) {
  // A dry run returns no plaintext. A value that KMS has not made is useless to an attacker.
  await client.send(new DecryptCommand({ KeyId, CiphertextBlob, DryRun: true })).catch((cause) => {
    if (['DryRunOperationException', 'InvalidCiphertextException'].includes(cause.name)) return
    const { code, denial } = readAwsError(cause)
    const why =
      cause.name === 'IncorrectKeyException'
        ? 'another key has encrypted it. Check who can write to its location'
        : `that key cannot decrypt: ${[code, denial].filter(Boolean).join('. ')}`
    throw new Error(`the snapshot names the KMS key ${KeyId}, but ${why}`, { cause })
  })
}

const dropReplicaRegion = (arn: string): string => arn.replace(REPLICA_REGION, '')

function createSealClient(stanza: Stanza): KMSClient {
  const region = stanza.get('region')
  const endpoint = stanza.get('endpoint')
  const credentials = {
    accessKeyId: stanza.get('access_key'),
    secretAccessKey: stanza.get('secret_key'),
    sessionToken: stanza.get('session_token'),
  }
  return new KMSClient({
    ...readAwsSettings(),
    ...(region && { region }),
    ...(endpoint && { endpoint: parseRoute(endpoint).url.origin }),
    ...(credentials.accessKeyId && { credentials }),
  })
}

async function checkKey(client: KMSClient, keyId: string): Promise<void> {
  const describe = new DescribeKeyCommand({ KeyId: keyId })
  const { KeyMetadata: key } = await client.send(describe).catch((cause) => {
    if (cause.name === 'NotFoundException') {
      throw new RestoreFailed(
        {
          because: `the snapshot's KMS key ${keyId} does not exist`,
          explanation: [
            'Check the account and the region with "aws sts get-caller-identity". If the key was deleted, recovery keys cannot open this backup',
          ],
        },
        { cause, separator: '. ' },
      )
    }
    const { code, denial } = readAwsError(cause)
    const hint = denial || buildCredentialsHint(`kms describe-key --key-id ${keyId}`)
    throw new ExplainedError(
      {
        because: `the snapshot needs the KMS key ${keyId}, which cannot be used`,
        explanation: [`${code}. ${hint}`],
      },
      { cause },
    )
  })
  if (key?.KeyState === 'Enabled' || key?.KeyState === 'Updating') return
  const finding =
    key && describeKeyProblem(key, `--key-id ${keyId} --region ${await client.config.region()}`)
  if (finding) {
    const [state, ...explanation] = finding
    const because = `the snapshot's KMS key ${keyId} ${state}`
    throw new RestoreFailed({ because, explanation }, { separator: '. ' })
  }
  throw new Error(`the snapshot needs the KMS key ${keyId}, which is ${key?.KeyState}`)
}

/** Returns the state of an unusable key and the remedy, or `undefined` for a transient state. */
function describeKeyProblem(key: KeyMetadata, options: string): readonly string[] | undefined {
  const enable = `aws kms enable-key ${options}`
  // Cancelling the deletion leaves the key disabled, so the user must also enable it.
  const cancel = `"aws kms cancel-key-deletion ${options} && ${enable}" cancels the deletion`
  const loss = 'all backups under this key become useless'
  switch (key.KeyState) {
    case 'Disabled':
      return ['is disabled, so no backup under this key can be restored', `"${enable}" enables it`]
    case 'PendingDeletion':
      return [
        'is pending deletion',
        `On ${key.DeletionDate?.toISOString().slice(0, 10)} (UTC), ${loss}`,
        cancel,
      ]
    case 'PendingReplicaDeletion':
      return [
        'is pending deletion',
        `${key.PendingDeletionWindowInDays} days after its last replica is deleted, ${loss}`,
        cancel,
      ]
    case 'PendingImport':
      return [
        'has no key material',
        'Import the same material again with "aws kms import-key-material"',
      ]
    default:
      return undefined
  }
}
