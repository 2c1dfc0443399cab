import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { runDrill } from '../../../tests/support/run-drill.ts'
import { readEvents } from '../../report/read-run.ts'

const scenario = join(import.meta.dirname, '../../../tests/scenarios/unresponsive.scenario.ts')

test.each(['vault', 'openbao'])(
  '%s leaves a goroutine dump when it does not respond',
  async (product) => {
    const run = await runDrill(scenario, '--product', product)
    const hangs = (await readEvents(run)).filter((event) => event.type === 'unresponsive')
    expect(hangs, run.printed).toHaveLength(1)
    const dump = readFileSync(join(run.folder, hangs[0]?.dump ?? 'no dump'), 'utf8')
    expect(dump.match(/^goroutine \d+ \[/gm)?.length).toBeGreaterThan(10)
    expect(dump).toContain('hashicorp/raft')
    // The server survives the signal, and the signal is not taken for interference.
    expect(run.verdict.numbers.writesLost).toBe(0)
    expect(run.verdict.reasons).not.toContain('interference')
    expect(run.verdict.reasons).not.toContain('cluster-error')
  },
)
