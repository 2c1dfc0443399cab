import { Readable } from 'node:stream'
import { paginateListObjectsV2, S3, type _Object as S3Object } from '@aws-sdk/client-s3'
import { isArchiveClass } from '../../cluster/backups.ts'
import type { BackupSource } from '../../cluster/snapshot/unpack.ts'
import { quoteIfNeeded } from '../../lib/quoted.ts'
import { seconds } from '../../lib/time.ts'
import { pause } from '../../lib/until.ts'
import type { AwsError } from '../aws-error.ts'
import type { Protection } from '../record/listing.ts'
import { buildCredentialsHint, readAwsSettings } from '../user-aws.ts'
import { type Answer, describeS3Error, isThrottled, readProtection } from './s3.decide.ts'
import { Archived, StoreFailed } from './store-failed.ts'

const S3_URL = /^s3:\/\/([^/]+)\/?(.*?)(?:\?versionId=(.+))?$/

/** An optional question must not hold up a scheduled job for long. */
const QUESTION_LIMIT_MS = seconds(10)

/** The pauses after a throttled request. More attempts of the SDK would also repeat each timeout. */
const PAUSES_MS = [250, 500, 1000, 2000]

/**
 * Lists the folder or single file at `s3://BUCKET/PATH`. `?versionId=` selects an older version.
 * @param endpoint the URL of an S3-compatible store
 * @throws {StoreFailed}
 */
export async function listS3Files(
  url: string,
  endpoint?: string,
): Promise<readonly BackupSource[]> {
  const [, Bucket, path = '', VersionId] = S3_URL.exec(url) ?? []
  const client = await createClient(endpoint)
  const failure = (verb: 'ls' | 'cp', name: string, cause: AwsError) => {
    const target = verb === 'cp' ? ' .' : ''
    const option = endpoint ? ` --endpoint-url ${endpoint}` : ''
    const hint = buildCredentialsHint(`s3 ${verb} ${quoteIfNeeded(name)}${target}${option}`)
    return new StoreFailed(`${name} cannot be read: ${describeS3Error(cause, hint)}`, { cause })
  }
  const download = async function* (Key: string, { Size }: S3Object, Range: string | undefined) {
    const name = `s3://${Bucket}/${Key}`
    try {
      const { Body, ContentLength } = await client.getObject({ Bucket, Key, VersionId, Range })
      if (ContentLength === 0 && Size) throw EMPTY_RESPONSE
      yield* Body as Readable
    } catch (error) {
      const cause = error as AwsError
      // With Intelligent-Tiering, the listing does not show that an object is archived.
      if (cause.name !== 'InvalidObjectState') throw failure('cp', name, cause)
      throw new Archived(name, cause.name)
    }
  }
  const source = (Key: string, listed: S3Object): BackupSource => ({
    name: `s3://${Bucket}/${Key}`,
    at: Number(listed.LastModified),
    bytes: listed.Size ?? 0,
    digest: listed.ETag?.replaceAll('"', ''),
    ...(isArchiveClass(listed.StorageClass) && { archivedIn: listed.StorageClass }),
    async open({ firstBytes = Infinity } = {}) {
      // S3 refuses any range of an empty object.
      const Range = firstBytes < (listed.Size ?? 0) ? `bytes=0-${firstBytes - 1}` : undefined
      return Readable.from(download(Key, listed, Range), { objectMode: false })
    },
  })
  try {
    if (path !== '' && !path.endsWith('/')) {
      const found = await client.headObject({ Bucket, Key: path, VersionId }).catch((error) => {
        if (![403, 404].includes(error.$metadata?.httpStatusCode)) throw error
      })
      if (found) return [source(path, { ...found, Size: found.ContentLength })]
    }
    const files: BackupSource[] = []
    for await (const page of paginateListObjectsV2({ client }, { Bucket, Prefix: path })) {
      // An empty page is normal among delete markers. An empty body is not an empty bucket.
      if ((page.IsTruncated ?? page.Name ?? page.Contents) === undefined) throw EMPTY_RESPONSE
      for (const { Key = '', ...listed } of page.Contents ?? []) {
        if (!Key.endsWith('/')) files.push(source(Key, listed))
      }
    }
    // If the folder `prod/` exists, the prefix `prod` must not also match `prod-old/`.
    const inFolder = files.filter(({ name }) => name.startsWith(`s3://${Bucket}/${path}/`))
    return inFolder.length > 0 ? inFolder : files
  } catch (cause) {
    throw failure('ls', url, cause as AwsError)
  }
}

const EMPTY_RESPONSE = Object.assign(new Error('the response is empty'), { name: 'EmptyResponse' })

/**
 * Asks whether the bucket of `url` has versioning and Object Lock. A failure is part of the result.
 * @param endpoint the URL of an S3-compatible store
 */
export async function inspectS3Bucket(url: string, endpoint?: string): Promise<Protection> {
  const [, Bucket] = S3_URL.exec(url) ?? []
  const client = createClient(endpoint)
  const limit = { abortSignal: AbortSignal.timeout(QUESTION_LIMIT_MS) }
  const ask = <Output>(send: (s3: S3) => Promise<Output>): Promise<Answer<Output>> =>
    client.then(send).then(
      (output) => ({ output }),
      (error) => ({ code: error.name, status: error.$metadata?.httpStatusCode }),
    )
  const [versioning, lock] = await Promise.all([
    ask((s3) => s3.getBucketVersioning({ Bucket }, limit)),
    ask((s3) => s3.getObjectLockConfiguration({ Bucket }, limit)),
  ])
  return readProtection(versioning, lock)
}

async function createClient(endpoint: string | undefined): Promise<S3> {
  const common = readAwsSettings()
  const region = await new S3(common).config.region().catch(() => 'us-east-1')
  const client = new S3({
    ...common,
    ...(endpoint && { endpoint }),
    region,
    followRegionRedirects: true,
    forcePathStyle: true, // S3-compatible stores seldom have a host name for each bucket
  })
  client.middlewareStack.add(
    (send) => async (request) => {
      for (const pauseMs of PAUSES_MS) {
        try {
          return await send(request)
        } catch (error) {
          if (!isThrottled(error as AwsError)) throw error
        }
        await pause(pauseMs)
      }
      return send(request)
    },
    { step: 'initialize', priority: 'high' },
  )
  return client
}
