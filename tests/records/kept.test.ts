import { expect, test } from 'vitest'
import { KINDS } from '../../harness/cli/kinds.ts'
import { DRILL } from '../../harness/drill/kind.ts'
import type { Plan } from '../../harness/drill/record/plan.ts'
import { TARGETS } from '../../harness/sandbox/targets.ts'
import type { Event } from '../../harness/verdict/record/record.ts'
import { EVENT_SCHEMAS } from '../support/judge-run.ts'
import { keptRuns, readKeptRun } from '../support/kept-run.ts'

/** What no real record has yet, and what produces it. Keep such a run with `keep.ts`, and remove its row. */
const MISSING_EVENTS: Readonly<Record<string, string>> = {
  'check/after-restore': 'vault-drill run old-backup',
  canary: 'a watch of a restore whose backup is older than the watch, with a canary',
  'backups-lost': 'the case kubernetes-restore/volume-destroyed',
  'cron-jobs': 'the case kubernetes-restore',
  control: 'the case idle-repair',
  'lease-lost': 'vault-drill run quorum-loss:disks-kept',
  'left-behind': 'a watch whose token is revoked',
}

const real = keptRuns()
  .filter((name) => !name.startsWith('made-'))
  .map((name) => {
    const { plan, events } = readKeptRun(name)
    return { kind: nameKind(plan), types: events.map(nameEvent) }
  })

function nameEvent(event: Event): string {
  return event.type === 'check' ? `check/${event.kind}` : event.type
}

function nameKind({ kind, cluster }: Plan): string {
  return kind === 'drill' ? `drill on ${cluster.target ?? 'docker'}` : kind
}

test('each kind of run has a real record', () => {
  const kinds = [
    ...TARGETS.map(({ name }) => `drill on ${name}`),
    ...KINDS.filter((kind) => kind !== DRILL).map(({ name }) => name),
  ]
  const missing = kinds.filter((kind) => !real.some((run) => run.kind === kind))
  expect(missing).toEqual([])
})

test('each type of event has a real record, or is listed as missing', () => {
  const types = EVENT_SCHEMAS.flatMap(({ shape }) =>
    shape.type.value === 'check' && 'kind' in shape
      ? shape.kind.options.map((kind: string) => `check/${kind}`)
      : shape.type.value,
  )
  const missing = types.filter((type) => !real.some((run) => run.types.includes(type)))
  expect(missing.sort()).toEqual(Object.keys(MISSING_EVENTS).sort())
})
