import { expect } from 'vitest'
import { judgeRecord } from '../../harness/verdict/judge/judge.ts'
import type { Verdict } from '../../harness/verdict/record/verdict.ts'
import { findKind, judgeRun } from '../support/judge-run.ts'
import { readKeptRun } from '../support/kept-run.ts'
import { formatChanges } from '../support/verdict-text.ts'
import { crash, type Spoil } from './spoil.ts'

const unspoiled = new Map<string, Verdict>()

/** Judges a corrupted record, and compares what has changed in its verdict with the test's snapshot. */
export function judgeSpoiled(...spoils: readonly Spoil[]): Verdict {
  const run = spoils.reduce((record, spoil) => spoil(record), crash)
  const base = unspoiled.get(run.folder) ?? judgeRun({ ...readKeptRun(run.folder), host: [] })
  unspoiled.set(run.folder, base)
  const verdict = judgeRecord(findKind(run.plan), run)
  expect(formatChanges(verdict, base)).toMatchSnapshot()
  return verdict
}
