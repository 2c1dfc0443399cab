import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { readKeptRun } from '../../tests/support/kept-run.ts'
import { judgeDrill } from '../drill/judge/judge.ts'
import { ofType } from '../verdict/record/find-events.ts'
import type { Losses } from '../verdict/record/losses.ts'
import { toStoredVerdict } from '../verdict/record/verdict.ts'
import { listLossSections, REMEDIES, WORDS } from './losses.ts'
import { renderPlainText } from './section.ts'

const LOSSES: Losses = {
  lost: [{ mount: 'transit/', effect: 'key-lost', text: 'version 2 of "cards"', count: 1 }],
  reverted: [{ mount: 'pki/', effect: 'revocation-lost' }],
  refused: [{ mount: 'no-ca/', why: 'no default issuer' }],
}

/** Adds losses to a kept run, from its first fault to its end. */
function judgeWith(name: string, losses: Losses) {
  const record = readKeptRun(name)
  const [from, at] = [ofType(record.events, 'fault')[0]?.issued ?? 0, record.events.at(-1)?.at ?? 0]
  const events = record.events.toSpliced(-1, 0, { type: 'losses', from, at, ...losses })
  return judgeDrill({ ...record, events })
}

test('the statement has the named losses first, and changes no result', () => {
  const verdict = judgeWith('full-restore', LOSSES)
  expect(toStoredVerdict(verdict)).toEqual(toStoredVerdict(judgeDrill(readKeptRun('full-restore'))))
  expect(renderPlainText(listLossSections(verdict))).toMatchInlineSnapshot(`
    "Lost in this drill
      transit/  version 2 of "cards": data that was encrypted with it cannot be decrypted  [docs/guides/losses.md#keys]
    A restore also reverts the last 30 min 15 s of
      pki/  revocations, so those certificates are valid again  [docs/guides/losses.md#revocations]
    These mounts refused a test change
      no-ca/  no default issuer"
  `)
})

test('an informational RPO with another backup interval does not give the time', () => {
  const { objectives } = judgeWith('full-restore', LOSSES)
  const daily = objectives.map((each) => ({ ...each, isInformational: true, value: 86_400_000 }))
  const sections = listLossSections({ losses: LOSSES, objectives: [...objectives, ...daily] })
  expect(renderPlainText(sections)).toContain('the last 30 min 15 s of')
})

test('an incident without a restore has no statement', () => {
  expect(listLossSections(judgeWith('leader-crash', LOSSES))).toEqual([])
})

test('the terminal shortens a long statement, and the report does not', () => {
  const lost = [...'abcdefgh'].flatMap((name) => LOSSES.lost.map((it) => ({ ...it, mount: name })))
  const [section] = listLossSections({ losses: { ...LOSSES, lost }, objectives: [] })
  expect(section?.rows).toHaveLength(8)
  expect(section?.lines?.slice(7)).toEqual(['  … and 2 more: see the report'])
})

test('each remedy has its heading', () => {
  const page = readFileSync(new URL(`../../${REMEDIES}`, import.meta.url), 'utf8').toLowerCase()
  const missing = Object.values(WORDS).filter(({ anchor }) => !page.includes(`\n### ${anchor}\n`))
  expect(missing).toEqual([])
})
