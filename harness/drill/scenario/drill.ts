/** What the code of a step can use. `../session/drill-api.ts` implements it. */

import type nodeVault from 'node-vault'
import type { Alert } from '../../cluster/monitoring.ts'
import type { Duration } from '../../lib/time.ts'
import type { Procedure } from '../../runbook/procedure.ts'
import type { Values } from '../../runbook/substitutions.ts'
import type { Objective } from '../../verdict/record/objectives.ts'
import type { CheckTitle } from '../../verdict/record/record.ts'
import type { Fault } from '../faults/fault.ts'
import type { Cluster } from './cluster.ts'

/**
 * The argument of a step's function, and of a repair that is a function. You can destructure it.
 * @example step('three nodes vote', async ({ cluster }: Drill) => assert.equal((await cluster.voters()).length, 3))
 */
export type Drill = {
  /**
   * A node-vault client. Each step and each call of a probe gets a new one, with the root token. As
   * in node-vault, a login or `tokenCreate()` replaces that token, and an error has its status in
   * `response.statusCode`. Requests go through the load balancer, whose address is
   * `vault.endpoint`. They time out after 5 s, unless they have the option `timeout`. The client
   * ignores your environment variables, follows no redirect to another address, and refuses another
   * endpoint, TLS options and agents. `secret/` is a KV mount of version 2.
   * @example const { data } = await drill.vault.read('secret/data/tenants/acme/api')
   */
  readonly vault: nodeVault.client
  /**
   * Returns a new client like `vault` with another token, such as the token of an application.
   * @example await drill.vaultAs('the token of the shop').read('secret/data/shop/db')
   */
  vaultAs(token: string): nodeVault.client
  /**
   * The nodes and hosts of the sandbox: a {@link Cluster}.
   * @example const leader = await drill.cluster.waitForLeader()
   */
  readonly cluster: Cluster
  /**
   * The hosts that the faults of this incident have hit so far.
   * @example const [lost] = drill.targets
   */
  readonly targets: readonly string[]
  /**
   * Runs a procedure that the step lists in `uses`, and checks its effect. It throws `StepFailed`
   * if a command fails. `onStep` is called before each step of the procedure.
   * @example await drill.runProcedure('replace-node', { values: { node: 'vault-2' } })
   */
  runProcedure(name: string, options?: RunOptions): Promise<void>
  /**
   * Waits for the postcondition checks of the procedures that this repair has run. By default,
   * these checks run in parallel with the next procedure, so that they do not delay the recovery.
   * @example await drill.checkPostconditions()
   */
  checkPostconditions(): Promise<void>
  /**
   * Injects faults of a kind that the step lists in `uses`, and waits until each fault has taken
   * effect.
   * @example await drill.inject(kill('standby'))
   */
  inject(...faults: readonly Fault[]): Promise<void>
  /**
   * Undoes all faults before the incident ends, or only the faults of one kind. This does not count
   * as a repair, and the result mentions it. `only` is a name from `vault-drill list --faults`,
   * such as `aws-unreachable`.
   * @example await drill.heal({ only: 'kill' })
   */
  heal(options?: { readonly only?: string }): Promise<unknown>
  /**
   * Restarts a node on purpose, unseals it if necessary, and waits until it serves.
   * @example await drill.restart('vault-2')
   */
  restart(node: string): Promise<void>
  /**
   * Waits until clients are served for the scenario's `hold` without an error. It throws after
   * 2 min, or after the tightest recovery limit if that is longer.
   * @example await drill.served()
   */
  served(): Promise<void>
  /**
   * Waits for a fixed time, and records why.
   * @example await drill.wait('10s', 'the leases expire')
   */
  wait(duration: Duration, why?: string): Promise<void>
  /**
   * Calls `probe` until it returns a value, by default for 1 min, and returns that value. Until
   * then, `probe` returns `false`, `undefined` or `null`, or throws `NotYet` with what it has seen.
   * @example await drill.until('the secret is back', () => drill.vault.read('secret/data/a'), '2min')
   */
  until<T>(what: string, probe: () => T | Promise<T>, within?: Duration): Promise<NonNullable<T>>
  /**
   * Waits until an alert reaches the person on call. The scenario needs `cluster.monitoring`. If
   * the project names its own alert for the scenario, that alert counts instead.
   * @example const { procedure } = await drill.alert('VaultNoLeader')
   */
  alert(name: string, status?: Alert['status']): Promise<Alert>
  /**
   * Adds a row to the report, and returns whether `find` has returned `expected`. A mismatch fails
   * the scenario, but the remaining steps still run. `expected` must not be `undefined`.
   * @example await drill.check('the voters', 3, async () => (await drill.cluster.voters()).length)
   */
  check(title: CheckTitle, expected: unknown, find: () => unknown): Promise<boolean>
  /**
   * Records why the run cannot prove its objectives. The result is then INCONCLUSIVE, unless the
   * run fails.
   * @example drill.inconclusive('the leases had expired before the backup')
   */
  inconclusive(why: string): void
  /**
   * Adds a sentence to the report. It does not change the result.
   * @example drill.note('the tenant has 3 secrets')
   */
  note(text: string): void
  /**
   * Adds a row to the report's table of what a restore has undone. It does not change the result.
   * @example drill.cameBack({ what: 'token', planted: 'revoked', found: 'valid', advice: 'revoke it' })
   */
  cameBack(object: RestoredObject): void
  /**
   * Chooses an item at random. Runs with the same `--seed` choose the same item.
   * @example const tenant = drill.choose('the tenant', ['acme', 'globex'])
   */
  choose<T>(purpose: string, from: readonly [T, ...T[]]): T
  /**
   * Lists the snapshots in the backup location, the oldest first.
   * @example const newest = (await drill.backups()).at(-1)
   */
  backups(): Promise<readonly { readonly path: string }[]>
  /**
   * Reads a procedure. `isFreeForm` is set if the procedure is not in the built-in format.
   * @example const titles = drill.findProcedure('backup').steps.map(({ title }) => title)
   */
  findProcedure(name: string): Pick<Procedure, 'steps' | 'isFreeForm'>
  /**
   * The objectives that apply to this step, with the limits of the project, in milliseconds.
   * @example const limit = drill.objectives.find((each) => each.kind === 'rpo')?.withinMs
   */
  readonly objectives: readonly Objective[]
  /**
   * The release of `cluster.upgradeTo`, as variables for the procedure `upgrade`.
   * @example await drill.runProcedure('upgrade', { values: drill.upgrade })
   */
  readonly upgrade: { readonly package: string; readonly version: string }
  /**
   * Aborts when the run is stopped, or its time is up.
   * @example await drill.cluster.waitUntilHealthy({ signal: drill.signal })
   */
  readonly signal: AbortSignal
}

type RunOptions = {
  readonly values?: Values
  readonly onStep?: (step: { readonly number: number; readonly title: string }) => Promise<void>
}

export type RestoredObject = {
  readonly what: string
  /** How the object was changed after the backup. */
  readonly planted: string
  /** What is wrong after the restore, if anything. */
  readonly found?: string | undefined
  /** What an operator should do about that. */
  readonly advice: string
}
