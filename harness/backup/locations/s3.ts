import { Readable } from 'node:stream'
import { paginateListObjectsV2, S3, type _Object as S3Object } from '@aws-sdk/client-s3'
import type { BackupSource } from '../../cluster/snapshot/unpack.ts'
import { markForeign } from '../../lib/foreign-text.ts'
import { quoteIfNeeded } from '../../lib/quoted.ts'
import { getErrorMessage } from '../../lib/until.ts'
import { buildCredentialsHint, readAwsSettings } from '../user-aws.ts'
import { StoreFailed } from './store-failed.ts'

/**
 * Lists the folder or single file at `s3://BUCKET/PATH`. `?versionId=` selects an older version.
 * @param endpoint the URL of an S3-compatible store
 * @throws {StoreFailed}
 */
export async function listS3Files(
  url: string,
  endpoint?: string,
): Promise<readonly BackupSource[]> {
  const [, Bucket, path = '', VersionId] =
    /^s3:\/\/([^/]+)\/?(.*?)(?:\?versionId=(.+))?$/.exec(url) ?? []
  const common = readAwsSettings()
  const region = await new S3(common).config.region().catch(() => 'us-east-1')
  const client = new S3({
    ...common,
    ...(endpoint && { endpoint }),
    region,
    followRegionRedirects: true,
    forcePathStyle: true, // S3-compatible stores seldom have a host name for each bucket
  })
  const failure = (verb: 'ls' | 'cp', name: string, cause: unknown) => {
    const target = verb === 'cp' ? ' .' : ''
    const option = endpoint ? ` --endpoint-url ${endpoint}` : ''
    const hint = buildCredentialsHint(`s3 ${verb} ${quoteIfNeeded(name)}${target}${option}`)
    const why = markForeign(getErrorMessage(cause))
    return new StoreFailed(`${name} cannot be read: ${why}. ${hint}`, { cause })
  }
  const download = async function* (Key: string, Range: string | undefined) {
    try {
      const { Body } = await client.getObject({ Bucket, Key, VersionId, Range })
      yield* Body as Readable
    } catch (cause) {
      throw failure('cp', `s3://${Bucket}/${Key}`, cause)
    }
  }
  const source = (Key: string, { LastModified, Size = 0, ETag }: S3Object): BackupSource => ({
    name: `s3://${Bucket}/${Key}`,
    at: Number(LastModified),
    bytes: Size,
    digest: ETag?.replaceAll('"', ''),
    async open({ firstBytes = Infinity } = {}) {
      // S3 refuses any range of an empty object.
      const Range = firstBytes < Size ? `bytes=0-${firstBytes - 1}` : undefined
      return Readable.from(download(Key, Range), { objectMode: false })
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
      for (const { Key = '', ...listed } of page.Contents ?? []) {
        if (!Key.endsWith('/')) files.push(source(Key, listed))
      }
    }
    // If the folder `prod/` exists, the prefix `prod` must not also match `prod-old/`.
    const inFolder = files.filter(({ name }) => name.startsWith(`s3://${Bucket}/${path}/`))
    return inFolder.length > 0 ? inFolder : files
  } catch (cause) {
    throw failure('ls', url, cause)
  }
}
