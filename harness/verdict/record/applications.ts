import { z } from 'zod'
import { list, Ms } from '../../lib/schemas.ts'

const COMMON = {
  name: z.string(),
  /** A script that runs once, before the backup. Each instance gets the files that it writes. */
  setup: z.string().optional(),
  /** A script that runs before each start of an instance. Only that instance gets its files. */
  deploy: z.string().optional(),
}

/** An application in a Compose file. If `services` is unset, all services run. */
const InCompose = z.strictObject({
  ...COMMON,
  compose: z.string(),
  services: list(z.string()).optional(),
})
export type InCompose = z.infer<typeof InCompose>

/** An application that runs as a shell command on this host. `url` contains `$PORT`. */
const OnHost = z.strictObject({
  ...COMMON,
  command: z.string(),
  url: z.string(),
  folder: z.string(),
})
export type OnHost = z.infer<typeof OnHost>

/** A client of Vault that runs through a scenario. Paths are relative to the working directory. */
export const Application = z.union([InCompose, OnHost])
export type Application = z.infer<typeof Application>

/**
 * Names an instance by its start time:
 * - `first`: before the backup, if there is one
 * - `after-backup`: between the backup and the first fault
 * - `in-outage`: just after the first fault
 */
export const InstanceName = z.enum(['first', 'after-backup', 'in-outage'])
export type InstanceName = z.infer<typeof InstanceName>

/** The fields that name one instance of an application. */
export const INSTANCE_FIELDS = { application: z.string(), instance: InstanceName }

/** One line of `applications.jsonl`: a health check of one instance. */
export const HealthCheck = z.strictObject({
  ...INSTANCE_FIELDS,
  from: Ms,
  to: Ms,
  isHealthy: z.boolean(),
  /** When Vault last returned data for an authenticated request of this instance. */
  servedAt: Ms.optional(),
  /** When Vault last refused a token or a login of this instance. */
  refusedAt: Ms.optional(),
})
export type HealthCheck = z.infer<typeof HealthCheck>

export const CHECK_EVERY_MS = 1000

/** Failed checks or refused requests that are closer together than this are no coincidence. */
export const STABLE_MS = 5000

/** Returns the hold time of an instance. It is longer than that of the clients, who call more often. */
export const computeInstanceHoldMs = (holdMs: number): number => Math.max(holdMs, STABLE_MS)

/** The recognized causes of an instance's failure, the most specific first. */
export const SYMPTOMS = [
  'locked-out',
  'secret-id-refused',
  'secret-id-missing',
  'login-refused',
  'token-refused',
  'exited',
  'backing-off',
] as const
export type Symptom = (typeof SYMPTOMS)[number]
