/**
 * Each kept archive has a failed run whose review explains the failure, and a later approved run
 * that passes. The package of its commit has made and signed them. That of b53f792f ran OpenBao.
 */

import { hash } from 'node:crypto'
import { globSync, mkdirSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { gunzipSync } from 'node:zlib'
import { expect, test } from 'vitest'
import { inNewFolder } from '../../harness/cluster/snapshot/unpack.ts'
import { pack } from '../../harness/evidence/pack.ts'
import { shellQuote } from '../../harness/lib/quoted.ts'
import { callDrill } from '../support/call-drill.ts'
import { CHECKOUT } from '../support/checkout.ts'
import { shell } from '../support/run-shell.ts'
import { restoreEmbeddedFiles } from './embedded-files.ts'

const KEPT = join(CHECKOUT, 'fixtures/archives')

test.for(globSync('*.tar.gz', { cwd: KEPT }))('the archive %s is still valid', (name) =>
  inNewFolder(async (home) => {
    await shell(`tar -xzf ${shellQuote(join(KEPT, name))}`, home)
    const [root = ''] = globSync(join(home, 'audit-*'))
    for (const page of globSync(join(root, 'runs/*/report.html')))
      restoreEmbeddedFiles(dirname(page))
    const [archive, TMPDIR] = [join(home, 'archive.tar.gz'), join(home, 'tmp')]
    await pack(root, archive)
    const signed = readFileSync(join(home, 'tar.sha256'), 'utf8')
    expect(hash('sha256', gunzipSync(readFileSync(archive)))).toBe(signed)

    mkdirSync(TMPDIR)
    const command = ['evidence', 'verify', archive, '--signers', join(home, 'allowed_signers')]
    const { stdout } = await callDrill(command, { TMPDIR })
    expect(stdout).toContain('has signed the archive, and no file was changed')
    expect(stdout).toContain('Findings: 1 closed, 0 open')
    const table = stdout.replace(/^report .*\n/m, '')
    await expect(table).toMatchFileSnapshot(join(KEPT, name.replace('.tar.gz', '.txt')))
  }),
)
