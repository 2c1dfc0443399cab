/**
 * Signs a copy of a real run with a new key, and keeps it in `fixtures/signed`, under its commit
 * and the kind of the run: `node tests/records/keep-signed.ts reports/RUN`. The private key is deleted.
 */

import { appendFileSync, cpSync, existsSync, mkdirSync, readFileSync } from 'node:fs'
import { dirname, join, relative } from 'node:path'
import { KINDS } from '../../harness/cli/kinds.ts'
import { inNewFolder } from '../../harness/cluster/snapshot/unpack.ts'
import { signRun } from '../../harness/evidence/sign.ts'
import { shellQuote } from '../../harness/lib/quoted.ts'
import { readRun } from '../../harness/report/read-run.ts'
import { CHECKOUT } from '../support/checkout.ts'
import { shell } from '../support/run-shell.ts'
import { removeEmbeddedFiles } from './embedded-files.ts'
import { refuseLocalNames } from './local-names.ts'

const SIGNED = join(CHECKOUT, 'fixtures/signed')

const [folder] = process.argv.slice(2)
if (!folder) throw new Error('usage: node tests/records/keep-signed.ts reports/RUN')
const { file, scenarios } = await readRun(folder, KINDS)
const [scenario] = scenarios
if (scenario === undefined) throw new Error(`${folder} has no result. Name a finished run`)
const archive = join(SIGNED, file.code.commit.slice(0, 8), `${scenario.kind.name}.tar.gz`)
if (existsSync(archive)) throw new Error(`${archive} exists, and a kept run is never replaced`)

await inNewFolder(async (home) => {
  const [run, key] = [join(home, 'run'), join(home, 'key')]
  cpSync(folder, run, { recursive: true, dereference: true })
  await shell(`ssh-keygen -q -t ed25519 -N '' -C '' -f key`, home)
  await signRun(run, KINDS, { key, role: 'operator', name: 'Ada <ada@example.com>' })
  refuseLocalNames(run)
  removeEmbeddedFiles(run)
  mkdirSync(dirname(archive), { recursive: true })
  await shell(`tar --owner 0 --group 0 -c . | gzip -9n > ${shellQuote(archive)}`, run)
  const line = `ada@example.com ${readFileSync(`${key}.pub`, 'utf8').trim()} ${relative(SIGNED, archive)}\n`
  appendFileSync(join(SIGNED, 'allowed_signers'), line)
})
