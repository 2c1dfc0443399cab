import { formatMs } from '../../lib/time.ts'
import { describePerson } from '../../verdict/record/signature.ts'
import type { ScenarioRun } from '../../report/read-run.ts'

/** What a snapshot test restored, where, and who did it, as names and texts. Empty for other runs. */
export function backupFacts(run: ScenarioRun): readonly (readonly [name: string, text: string])[] {
  const { plan, verdict } = run
  if (plan.backup === undefined) return []
  const { name, bytes = 0, sha256, savedAt, peers, policies, warning, skipped, by } = plan.backup
  const facts: readonly (readonly [string, string | undefined])[] = [
    ['Snapshot', name],
    ['Saved', savedAt && `${savedAt}, ${ageOf(savedAt, verdict.started)} before the test`],
    ['Size and SHA-256', sha256 && `${bytes.toLocaleString('en')} bytes, ${sha256}`],
    ['Server', `${plan.product} ${verdict.version}, image ${verdict.images.join(', ')}`],
    ['Peers', peers.join(', ')],
    ['Policies', policies.join(', ')],
    ['Warning', warning && `it has ${warning}`],
    ['Skipped', skipped.map((other) => `${other.name}: ${other.is}`).join('; ')],
    ['Tested by', describePerson(by)],
  ]
  return facts.flatMap(([title, text]) => (text ? [[title, text] as const] : []))
}

const ageOf = (savedAt: string, started: string): string =>
  formatMs(Date.parse(started) - Date.parse(savedAt))
