import { type Drill, jobFails } from 'vault-drill'

const MINUTE_MS = 60_000
const inMinutes = (ms: number): string => `${Number((ms / MINUTE_MS).toFixed(1))} min`

/** A generous allowance for the commands of the procedure, which take seconds. */
const COMMANDS_MS = 3 * MINUTE_MS

/**
 * Checks that the backup's age at the alert, plus the time to repair the job, is within the RPO.
 * Instead of waiting for hours, it backdates the last success to the greatest age at which an alert
 * is still in time. A rule with a higher threshold does not fire, and fails the check.
 */
export async function repairDeadBackupJob(drill: Drill): Promise<void> {
  const rpoMs = findTightestLimit(drill, 'rpo')
  // Quick monitoring delivers an alert in a tenth of the real time.
  const pace = drill.cluster.setup.monitoring === 'quick' ? 10 : 1
  const manualMs = sumManualTime(drill, 'restart-backups')
  const neededMs = pace * findTightestLimit(drill, 'alert') + manualMs + COMMANDS_MS
  const ageMs = Math.max(MINUTE_MS, rpoMs - neededMs)

  const injected = performance.now()
  await drill.inject(jobFails('backup', `${ageMs}ms`))
  const id = 'rpo-kept'
  const { procedure } = await drill.alert('VaultBackupTooOld').catch(async (error) => {
    const title = `an alert reports a backup that is ${inMinutes(ageMs)} old, for an RPO of ${inMinutes(rpoMs)}`
    await drill.check({ id, title }, 'yes', () => Promise.reject(error))
    throw error
  })
  const alerted = performance.now()
  await drill.runProcedure(procedure)

  const ageAtAlertMs = ageMs + pace * (alerted - injected)
  const repairMs = performance.now() - alerted + manualMs
  const title = `age of the backup at the alert (at most ${inMinutes(ageAtAlertMs)}) + repair (${inMinutes(repairMs)}) < RPO (${inMinutes(rpoMs)})`
  await drill.check({ id, title }, 'yes', async () =>
    ageAtAlertMs + repairMs < rpoMs ? 'yes' : 'no',
  )
}

/** Returns the tightest limit of a kind in ms. Informational limits are only a fallback. */
function findTightestLimit({ objectives }: Drill, kind: 'rpo' | 'alert'): number {
  const all = objectives.flatMap((each) => (each.kind === kind ? each : []))
  const enforced = all.filter(({ isInformational }) => !isInformational)
  return Math.min(...(enforced.length > 0 ? enforced : all).map(({ withinMs }) => withinMs))
}

/** Returns the time that is assumed for the manual steps of a procedure, in milliseconds. */
function sumManualTime(drill: Drill, procedure: string): number {
  const { steps } = drill.findProcedure(procedure)
  const untimed = steps.find((step) => step.blocks.length === 0 && step.minutes === undefined)
  if (untimed) drill.inconclusive(`the manual step "${untimed.title}" has no duration`)
  return steps.reduce((sum, step) => sum + MINUTE_MS * (step.minutes ?? 0), 0)
}
