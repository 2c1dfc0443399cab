import { execFile } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import {
  appendFileSync,
  cpSync,
  mkdtempDisposableSync,
  readFileSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { KINDS } from '../../harness/cli/kinds.ts'
import { formatBytes } from '../../harness/lib/bytes.ts'
import { writeJson } from '../../harness/lib/replace-file.ts'
import { formatMs } from '../../harness/lib/time.ts'
import { WrongInput } from '../../harness/lib/wrong-input.ts'
import { readRun } from '../../harness/report/read-run.ts'
import { buildRunFile, readAttempts } from '../../harness/verdict/record/run-file.ts'
import type { StepName, StepResult } from './long-record-step.ts'
import { stretchRecord } from './stretch-record.ts'

const execute = promisify(execFile)

/**
 * Stretches a copy of a run to this many requests, then judges it, searches it for secrets, signs it,
 * and verifies the signature. It needs Linux.
 * @param runFolder a run that has ended and is not signed. Its first passed scenario is stretched.
 * @returns one line for each step, with its time and its peak memory
 * @throws when a step fails, or has another result than it must
 */
export async function benchmarkLongRecord(
  runFolder: string,
  requests: number,
): Promise<readonly string[]> {
  const passed = (await readRun(runFolder, KINDS)).scenarios.find(
    ({ verdict }) => verdict.result === 'passed',
  )
  if (passed === undefined) throw new WrongInput(`${runFolder} has no scenario that passed`)
  const scenario = passed.entry.folder
  using temporary = mkdtempDisposableSync(join(tmpdir(), 'drill-long-record-'))
  const run = join(temporary.path, 'run')
  const history = join(scenario, 'history.jsonl')
  cpSync(runFolder, run, { recursive: true, dereference: true })
  await stretchRecord(join(run, scenario), requests)

  const judged = await measure('judge', run, scenario, 'passed')
  writeJson(join(run, 'run.json'), buildRunFile(readAttempts(run, KINDS), true))
  const counted = (await readRun(run, KINDS)).scenarios.find(
    ({ entry }) => entry.folder === scenario,
  )
  const number = counted?.verdict.numbers.requests.toLocaleString('en-US')
  const size = formatBytes(statSync(join(run, history)).size)
  const secret = `hvs.${randomBytes(18).toString('base64url')}`
  const searched = await measure('search', run, secret, 'found in no file')
  const { key, signers } = await createKey(temporary.path)
  const signed = await measure('sign', run, key, 'signed')
  const verified = await measure('verify', run, signers, 'valid')
  appendFileSync(join(run, history), `${JSON.stringify({ error: secret })}\n`)
  const planted = await measure('search', run, secret, `found in ${history}`)
  return [
    `judge ${number} requests (${size}): ${judged}`,
    `search them for a secret: ${searched}`,
    `search them for a secret that was put in the last line: ${planted}`,
    `judge them again, write the reports and sign: ${signed}`,
    `judge them again and verify the signature: ${verified}`,
  ]
}

/** @returns such as `passed, 41 s, peak RSS 1.3 GB` */
async function measure(
  step: StepName,
  run: string,
  argument: string,
  expected: string,
): Promise<string> {
  const script = join(import.meta.dirname, 'long-record-step.ts')
  const started = performance.now()
  const { stdout } = await execute(process.execPath, [script, step, run, argument])
  const tookMs = performance.now() - started
  const { found, peakBytes }: StepResult = JSON.parse(stdout)
  if (found !== expected) throw new Error(`${step}: expected "${expected}", found "${found}"`)
  return `${found}, ${formatMs(tookMs)}, peak RSS ${formatBytes(peakBytes)}`
}

/** A key without a passphrase, and a list of allowed signers that has it. */
async function createKey(folder: string) {
  const [key, signers] = [join(folder, 'key'), join(folder, 'signers')]
  await execute('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', key])
  writeFileSync(signers, `benchmark@example.com ${readFileSync(`${key}.pub`, 'utf8')}`)
  return { key, signers }
}
