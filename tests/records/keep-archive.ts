/**
 * Keeps a real audit archive in `fixtures/archives`, under the commit that wrote it, with its list of
 * signers and the hash of its tar file: `node tests/records/keep-archive.ts ARCHIVE SIGNERS`.
 */

import { hash } from 'node:crypto'
import { cpSync, existsSync, globSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { gunzipSync } from 'node:zlib'
import { inNewFolder } from '../../harness/cluster/snapshot/unpack.ts'
import { MANIFEST, Manifest } from '../../harness/evidence/manifest.ts'
import { shellQuote } from '../../harness/lib/quoted.ts'
import { readJson } from '../../harness/verdict/record/files.ts'
import { CHECKOUT } from '../support/checkout.ts'
import { shell } from '../support/run-shell.ts'
import { removeEmbeddedFiles } from './embedded-files.ts'
import { refuseLocalNames } from './local-names.ts'

const [archive, signers] = process.argv.slice(2)
if (!archive || !signers)
  throw new Error('usage: node tests/records/keep-archive.ts ARCHIVE SIGNERS')

await inNewFolder(async (home) => {
  await shell(`tar -xzf ${shellQuote(resolve(archive))}`, home)
  const [manifest] = globSync(join(home, '*', MANIFEST))
  if (manifest === undefined) throw new Error(`${archive} is not an audit archive`)
  const { commit } = readJson(manifest, Manifest).code
  const kept = join(CHECKOUT, 'fixtures/archives', `${commit.slice(0, 8)}.tar.gz`)
  if (existsSync(kept)) throw new Error(`${kept} exists, and a kept archive is never replaced`)
  refuseLocalNames(home)
  for (const page of globSync(join(home, '*/runs/*/report.html')))
    removeEmbeddedFiles(dirname(page))
  cpSync(signers, join(home, 'allowed_signers'))
  writeFileSync(join(home, 'tar.sha256'), hash('sha256', gunzipSync(readFileSync(archive))))
  await shell(`tar --owner 0 --group 0 -c . | gzip -9n > ${shellQuote(kept)}`, home)
})
