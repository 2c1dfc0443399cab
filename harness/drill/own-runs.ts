import { hash } from 'node:crypto'
import { existsSync, mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { STATE } from '../lib/state-folder.ts'
import { WrongInput } from '../lib/wrong-input.ts'
import type { AnyPlan } from '../verdict/record/plan.ts'

/**
 * Holds the plan hashes of the runs that this installation started. Only these runs may be resumed,
 * because a plan names images, files and commands, and anyone can forge a record.
 */
const FOLDER = join(STATE, 'runs')

/** Marks the plans of a run as created by this installation. */
export function rememberPlans(plans: readonly AnyPlan[]): void {
  mkdirSync(FOLDER, { recursive: true })
  writeFileSync(locateMarker(plans), '')
}

/** @throws {WrongInput} unless {@link rememberPlans} has seen exactly these plans */
export function requireOwnPlans(path: string, plans: readonly AnyPlan[]): void {
  if (existsSync(locateMarker(plans))) return
  throw new WrongInput(
    `${path} cannot be resumed: another installation started it, or its plans were edited or had a credential masked. Start a new run`,
  )
}

function locateMarker(plans: readonly AnyPlan[]): string {
  // The host may differ between attempts, for example after a Docker upgrade.
  const withoutHost = plans.map((plan) => ({ ...plan, run: { ...plan.run, host: undefined } }))
  return join(FOLDER, hash('sha256', JSON.stringify(withoutHost)))
}
