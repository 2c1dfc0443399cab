import { execSync } from 'node:child_process'
import { cpSync, mkdtempSync } from 'node:fs'
import { join } from 'node:path'
import { callDrill } from './call-drill.ts'
import { readKeptRun } from './kept-run.ts'
import { writeQuarter } from './write-quarter.ts'
import { startedAt, writeRun } from './write-run.ts'

/** `edit SCRIPT FILE` replaces `sed -i`, which differs between Linux and macOS. */
const EDIT = 'edit() { sed "$1" "$2" > "$2.new" && mv "$2.new" "$2"; }'

/**
 * Writes a quarter with a failed and a passed restore into `home`, and its signed archive, packed
 * and unpacked. `written` is the result of `evidence report`, and `options` are its options.
 */
export async function writeArchive(home: string) {
  const [archive, signers] = [join(home, 'q3.tar.gz'), join(home, 'allowed_signers')]
  const options = await writeQuarter(home, {
    project: { evidence: { organization: 'Acme', system: 'Trading Vault' } },
    runs: [
      ['failed restore', '08-11'],
      ['restore', '08-18'],
    ],
  })
  writeRun(join(home, 'reports'), [
    startedAt('2026-09-01T02:00:00.000Z', readKeptRun('standby-loss')),
  ])
  const AUTHOR = ['--key', join(home, 'ada'), '--operator', 'Ada <ada@example.com>']
  const written = await callDrill([
    'evidence',
    'report',
    ...options,
    '--archive',
    archive,
    ...AUTHOR,
  ])

  /** Runs a script, and returns its output. `$SIGNERS` is the list of signers. */
  const sh = (script: string, cwd: string): string =>
    execSync(`${EDIT}\n${script}`, {
      cwd,
      encoding: 'utf8',
      stdio: 'pipe',
      env: { ...process.env, SIGNERS: signers },
    })
  sh(`tar -xzf ${archive}`, home)

  const verify = (path: string, list = signers) =>
    callDrill(['evidence', 'verify', path, '--signers', list], { TMPDIR: home })

  /** Returns a new copy of a folder in `home`. */
  function copy(name: string): string {
    const folder = mkdtempSync(join(home, 'copy-'))
    cpSync(join(home, name), folder, { recursive: true, verbatimSymlinks: true })
    return folder
  }

  const UNPACKED = 'audit-2026-07-01-to-2026-09-30'
  return { archive, signers, options, AUTHOR, UNPACKED, written, sh, verify, copy }
}
