import { buildDrillTimeline } from '../../harness/drill/judge/timeline.ts'
import type {
  HealthCheck,
  InstanceName,
  Symptom,
} from '../../harness/verdict/record/applications.ts'
import { ofType } from '../../harness/verdict/record/find-events.ts'
import type { Event } from '../../harness/verdict/record/record.ts'
import { faultOf, type Spoil } from './spoil.ts'

/** Whether a check passes, by the seconds since the fault, and since Vault has served again. */
export type Health = (time: { readonly fault: number; readonly vault: number }) => boolean

/** It fails from the fault until this many seconds after Vault. */
export const backAfter =
  (seconds: number): Health =>
  ({ fault, vault }) =>
    fault < 0 || vault >= seconds

type Options = {
  readonly limitMs?: number
  /** How long after Vault the checks go on. */
  readonly watchedMs?: number
  /** When Vault serves the instances. By default, it does so when a check passes after an outage. */
  readonly isServed?: Health
  readonly symptoms?: readonly Symptom[]
}

/** Adds the application `shop`, with these instances. */
export const application =
  (
    instances: Partial<Record<InstanceName, Health>>,
    { limitMs = 30_000, watchedMs = 40_000, symptoms = [], isServed }: Options = {},
  ): Spoil =>
  (run) => {
    const fault = faultOf(run)
    const vault = Math.max(fault, ...buildDrillTimeline(run).outages.map(({ to }) => to))
    const saved = ofType(run.events, 'snapshot')[0]?.at ?? fault - 2000
    const starts = { first: saved - 3000, 'after-backup': saved + 1, 'in-outage': fault + 500 }
    const [events, healthChecks]: [Event[], HealthCheck[]] = [[...run.events], []]
    for (const [instance, isHealthyAt] of Object.entries(instances) as [InstanceName, Health][]) {
      const about = { application: 'shop', instance }
      events.push({
        type: 'application',
        at: starts[instance],
        ...about,
        change: 'started',
        saw: '',
      })
      let hasFailed = false
      for (let from = starts[instance]; from < vault + watchedMs; from += 1000) {
        const time = { fault: (from - fault) / 1000, vault: (from - vault) / 1000 }
        const isHealthy = isHealthyAt(time)
        hasFailed ||= !isHealthy && time.vault > -1
        const served = (isServed?.(time) ?? (isHealthy && hasFailed)) && { servedAt: from }
        healthChecks.push({ ...about, from, to: from + 20, isHealthy, ...served })
      }
      const at = vault + watchedMs
      events.push({ type: 'application-end', at, ...about, symptoms, saw: 'its log is empty' })
    }
    const objective = { kind: 'application', id: 'application', withinMs: limitMs } as const
    const applications = [{ name: 'shop', compose: 'compose.yaml' }]
    const plan = { ...run.plan, applications, objectives: [...run.plan.objectives, objective] }
    return { ...run, plan, healthChecks, events: events.sort((a, b) => a.at - b.at) }
  }

/** All three instances behave in the same way. */
export const allInstances = (health: Health) =>
  ({ first: health, 'after-backup': health, 'in-outage': health }) as const
