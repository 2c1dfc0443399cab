import { ofType } from '../../verdict/record/find-events.ts'
import type { Losses } from '../../verdict/record/losses.ts'
import type { Facts } from './facts.ts'

/** Joins the losses of the incidents in which a backup was restored. */
export function collectLosses({
  events,
  dataLosses,
}: Pick<Facts, 'events' | 'dataLosses'>): Losses | undefined {
  const restored = ofType(events, 'losses').filter(({ from, at }) =>
    dataLosses.some((loss) => loss.needsBackup && from <= loss.to && loss.from <= at),
  )
  if (restored.length === 0) return undefined
  return {
    lost: omitRepeated(restored.flatMap(({ lost }) => lost)),
    reverted: omitRepeated(restored.flatMap(({ reverted }) => reverted)),
    refused: omitRepeated(restored.flatMap(({ refused }) => refused)),
  }
}

const omitRepeated = <Line>(lines: readonly Line[]): readonly Line[] => [
  ...new Map(lines.map((line) => [JSON.stringify(line), line])).values(),
]
