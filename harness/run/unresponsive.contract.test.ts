import { spawnSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { readEvents, readRun, type ScenarioRun } from '../report/read-run.ts'

const scenario = join(import.meta.dirname, '../../fixtures/scenarios/unresponsive.scenario.ts')

test.each(['vault', 'openbao'])(
  '%s leaves a goroutine dump when it does not respond',
  async (product) => {
    const out = mkdtempSync(join(tmpdir(), 'unresponsive-'))
    onTestFinished(() => rmSync(out, { recursive: true }))
    const command = [join(import.meta.dirname, '../cli.ts'), 'run', scenario]
    const options = ['--product', product, '--out', out]
    const { stdout } = spawnSync(process.execPath, [...command, ...options], { encoding: 'utf8' })
    const run = readRun(join(out, 'latest')).scenarios[0] as ScenarioRun
    const hangs = (await readEvents(run)).filter((event) => event.type === 'unresponsive')
    expect(hangs, stdout).toHaveLength(1)
    const dump = readFileSync(join(run.folder, hangs[0]?.dump ?? 'no dump'), 'utf8')
    expect(dump.match(/^goroutine \d+ \[/gm)?.length).toBeGreaterThan(10)
    expect(dump).toContain('hashicorp/raft')
    // The server survives the signal, and the signal is not taken for interference.
    expect(run.verdict.numbers.writesLost).toBe(0)
    expect(run.verdict.reasons).not.toContain('interference')
    expect(run.verdict.reasons).not.toContain('cluster-error')
  },
)
