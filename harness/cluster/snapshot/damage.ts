import { createHash } from 'node:crypto'
import { createReadStream } from 'node:fs'
import { type FileHandle, open, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { Readable } from 'node:stream'
import type { S3 } from '@aws-sdk/client-s3'
import { inNewFolder } from './unpack.ts'

/** Corrupts a file in place. `bytes` is the size of the file. */
export type Damage = (file: FileHandle, bytes: number) => Promise<unknown>

/**
 * Overwrites an S3 object with a damaged copy, and returns the ID of the new version.
 * @param checksum with `updated`, a SHA-256 in the metadata is changed to match the damaged copy,
 * as if the job had uploaded a bad file
 */
export const damageObject = (
  s3: S3,
  at: { readonly Bucket: string; readonly Key: string },
  damage: Damage,
  checksum: 'kept' | 'updated',
): Promise<string | undefined> =>
  inNewFolder(async (folder) => {
    const path = join(folder, 'copy')
    const old = await s3.getObject(at)
    await writeFile(path, old.Body as Readable)
    const oldSum = await computeFileSha256(path)
    await using file = await open(path, 'r+')
    await damage(file, (await file.stat()).size)
    const sum = checksum === 'updated' ? await computeFileSha256(path) : oldSum
    const Metadata = JSON.parse(JSON.stringify(old.Metadata ?? {}).replaceAll(oldSum, sum))
    const content = { Body: createReadStream(path), ContentLength: (await file.stat()).size }
    return (await s3.putObject({ ...at, ...content, Metadata })).VersionId
  })

async function computeFileSha256(path: string): Promise<string> {
  const hash = createHash('sha256')
  for await (const chunk of createReadStream(path)) hash.update(chunk)
  return hash.digest('hex')
}
