/** Downloads programs from conda-forge, without a conda client. */

import { hash } from 'node:crypto'
import { mkdir, rename, writeFile } from 'node:fs/promises'
import { dirname } from 'node:path'
import { pipeline } from 'node:stream'
import { createZstdDecompress } from 'node:zlib'
import tar from 'tar-stream'
import { fromBufferPromise as openZip } from 'yauzl'
import { runProgram } from '../command.ts'
import { getErrorMessage } from '../error-message.ts'
import { fetchOutside } from '../outside.ts'
import { maskCredentials } from '../secret.ts'
import { minutes } from '../time.ts'

const CONDA = 'https://conda.anaconda.org'

/** Rewrites the conda-forge URLs in a text to use the mirror of the host's micromamba. */
export async function applyCondaMirror(text: string): Promise<string> {
  const args = ['config', 'list', 'channel_alias']
  const config = await runProgram('micromamba', args, { withinMs: minutes(1) }).catch(() => '')
  const [, mirror = CONDA] = /channel_alias: (\S+?)\/?$/m.exec(config) ?? []
  return text.replaceAll(CONDA, mirror)
}

/**
 * Downloads a package, and writes its program `name` to `path`.
 * @param pin the package's URL and its SHA-256, separated by a space
 * @throws {Error} if the download fails, or the package has another hash or lacks the program
 */
export async function downloadProgram(
  pin: string,
  name: string,
  path: string,
  signal?: AbortSignal,
): Promise<void> {
  const [url = '', sha256] = (await applyCondaMirror(pin)).split(' ')
  const stops = [AbortSignal.timeout(minutes(15)), ...(signal ? [signal] : [])]
  const response = await fetchOutside(url, { signal: AbortSignal.any(stops) }).catch((error) => {
    signal?.throwIfAborted()
    const why = maskCredentials(getErrorMessage(error.cause ?? error))
    throw new Error(`the download from ${new URL(url).host} failed: ${why}`)
  })
  if (!response.ok) throw new Error(`conda-forge returned ${response.status}`)
  const content = Buffer.from(await response.arrayBuffer())
  if (hash('sha256', content) !== sha256) throw new Error('the package has the wrong SHA-256')
  await extract(content, `bin/${name}`, path)
}

/** Extracts one file of a conda package, which is a zip archive around `pkg-NAME.tar.zst`. */
async function extract(content: Buffer, member: string, path: string): Promise<void> {
  const zip = await openZip(content)
  for await (const entry of zip.eachEntry()) {
    if (!entry.fileName.startsWith('pkg-')) continue
    const files = tar.extract()
    const packed = await zip.openReadStreamPromise(entry)
    pipeline(packed, createZstdDecompress(), files, () => {}) // the loop below throws any error
    for await (const file of files) {
      if (file.header.name === member) {
        // The rename is atomic, so no other process can start a partly written program.
        const partial = `${path}.${process.pid}`
        await mkdir(dirname(path), { recursive: true })
        await writeFile(partial, file as AsyncIterable<Buffer>, { mode: 0o755 })
        return rename(partial, path)
      }
      file.resume()
    }
  }
  throw new Error(`the package has no ${member}`)
}
