import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import tls from 'node:tls'
import {
  buildContainerEnvironment,
  writeHostEnvironment,
} from '../../cluster/client-environment.ts'
import { CLIENT_PATH, type Cluster } from '../../cluster/cluster.ts'
import { maskCommand } from '../../lib/mask-command.ts'
import { say } from '../../lib/say.ts'
import { maskSecrets } from '../../lib/secret.ts'
import { Clock, formatMs, minutes } from '../../lib/time.ts'
import { pause, until } from '../../lib/until.ts'
import { WrongInput } from '../../lib/wrong-input.ts'
import { findProcedure } from '../../runbook/find-procedure.ts'
import { openOperator } from '../../runbook/open-operator.ts'
import type { Operator, ProcedureOptions } from '../../runbook/operator.ts'
import { describeSite } from '../../runbook/prepare-host.ts'
import { runInShell } from '../../runbook/shell.ts'
import type { UserRunbook } from '../../runbook/user-runbook.ts'
import { connectEngine } from '../../sandbox/engine/engine.ts'
import { removeRun } from '../../sandbox/engine/sweep.ts'
import { EventLog } from '../../verdict/record/event-log.ts'
import { ofType } from '../../verdict/record/find-events.ts'
import type { Event } from '../../verdict/record/record.ts'
import { ProcedureChecks } from '../checks/procedure-checks.ts'
import { getFaultKind } from '../faults/catalogue.ts'
import {
  type Fault,
  formatPlannedFault,
  healFaults,
  injectFaults,
  type PlannedFault,
  planFault,
} from '../faults/fault.ts'
import type { Drill } from '../scenario/drill.ts'

/** All commands date the events of a sandbox with this clock, so that a watch can place them. */
export const SANDBOX_CLOCK = new Clock('0')

export type SandboxSetup = {
  /** A private folder for the sandbox's state. It is removed with the cluster. */
  readonly folder: string
  /** If unset, only built-in procedures run. */
  readonly runbook?: UserRunbook
  readonly onEvent?: ((event: Event) => void) | undefined
  /** Aborts an injection in progress. The fault is then healed. */
  readonly signal?: AbortSignal | undefined
}

/** The methods of testcontainers' `GenericContainer` that {@link Sandbox.join} calls. */
type Joinable<Self> = {
  withNetworkMode(name: string): Self
  withExtraHosts(hosts: { host: string; ipAddress: string }[]): Self
  withEnvironment(variables: Record<string, string>): Self
  withCopyContentToContainer(files: { content: string; target: string }[]): Self
}

/**
 * A running cluster, for tests and for manual experiments. A sandbox has no objectives and no
 * result. `await using` removes it at the end of a block.
 * @example
 * const sandbox: Sandbox = await startCluster()
 * await sandbox.vault.write('secret/data/shop', { data: { key: 'k' } })
 * await sandbox.stop()
 */
export class Sandbox {
  /** The nodes, as in a scenario: `nodes`, `waitForLeader()`, `standbys()` and more. */
  readonly cluster: Cluster
  /**
   * The environment for an application on this host, without a token: `VAULT_ADDR`, and the CA
   * variables that curl and the SDKs read. The current process already trusts this CA.
   */
  readonly clientEnv: Readonly<Record<string, string>> & { readonly VAULT_ADDR: string }
  /** {@link clientEnv} plus the root token, which stays valid after a restore. */
  readonly env: Sandbox['clientEnv'] & { readonly VAULT_TOKEN: string }
  readonly #setup: SandboxSetup
  readonly #events: EventLog
  readonly #faults = new Map<number, PlannedFault>()
  readonly #stopping = new AbortController()
  #operator: Promise<Operator> | undefined
  #stopped: Promise<void> | undefined
  #vault: Drill['vault'] | undefined

  /** Loads any faults that another process has saved in the folder. @internal */
  constructor(cluster: Cluster, setup: SandboxSetup) {
    const { folder, onEvent } = setup
    this.cluster = cluster
    this.#setup = setup
    const token = cluster.data.rootToken.reveal()
    const { VAULT_ADDR = '', ...others } = writeHostEnvironment(cluster, folder)
    this.clientEnv = { VAULT_ADDR, ...others }
    this.env = { ...this.clientEnv, VAULT_TOKEN: token, BAO_TOKEN: token }
    this.#events = new EventLog(folder, SANDBOX_CLOCK, onEvent)
    mkdirSync(this.#faultFolder, { recursive: true })
    this.loadFaults()
    trust(cluster.endpoint('balancer').ca)
  }

  /**
   * A node-vault client with the root token, as in a scenario. A login replaces that token.
   * @example const { data } = await sandbox.vault.read('secret/data/shop')
   */
  get vault(): Drill['vault'] {
    this.#vault ??= this.vaultAs(this.env.VAULT_TOKEN)
    return this.#vault
  }

  /** Returns a new client like {@link vault} with another token. */
  readonly vaultAs: Drill['vaultAs'] = (token) =>
    this.cluster.vault('balancer').verbsAs(token, { signal: this.#stopping.signal })

  /** The faults that were not healed, oldest first. A procedure may have repaired some of them. */
  get faults(): readonly PlannedFault[] {
    return [...this.#faults.values()].sort((a, b) => a.id - b.id)
  }

  /**
   * Injects faults concurrently, and waits until each has verifiably taken effect. On OpenBao, it
   * first waits until a new cluster has left the tripled Raft timeouts of its start: up to 30 s.
   * @throws if a fault does not take effect; the faults are then healed as far as possible
   * @example await sandbox.inject(kill('leader'))
   */
  async inject(...faults: readonly Fault[]): Promise<readonly PlannedFault[]> {
    const { cluster } = this
    const { signal } = this.#stopping
    const stops = AbortSignal.any([signal, this.#setup.signal ?? signal])
    signal.throwIfAborted()
    await this.#waitForRaftTiming(stops)
    const planned = await Promise.all(
      faults.map((each) => planFault(cluster, each, this.#nextId())),
    )
    for (const fault of planned) {
      // Saved first, so that another process can heal it if this one is killed.
      writeFileSync(this.#locateFault(fault), JSON.stringify(fault))
      this.#faults.set(fault.id, fault)
    }
    try {
      await injectFaults(cluster, planned, this.#events, stops)
      for (const fault of planned) this.#checkWitnessed(fault)
    } catch (error) {
      signal.throwIfAborted()
      const healable = planned.filter(({ kind }) => kind.heal !== undefined)
      if ((await healFaults(cluster, healable, this.#events)).length === 0) this.forget(...healable)
      throw error
    } finally {
      this.forget(...planned.filter(({ kind }) => kind.heal === undefined && !kind.isRepairable))
    }
    return planned
  }

  /**
   * Heals all faults that can be undone without a procedure, and returns them.
   * @throws if one of these faults remains
   */
  async heal(): Promise<readonly PlannedFault[]> {
    const faults = this.faults.filter(({ kind }) => kind.heal !== undefined)
    const left = await healFaults(this.cluster, faults, this.#events, this.#stopping.signal)
    if (left.length > 0)
      throw new NotDone(left.map((line) => `could not heal a fault: ${line}`).join('\n'))
    this.forget(...faults)
    return faults
  }

  /**
   * Runs a procedure of the project's runbook, or else the built-in one, and checks its
   * postcondition. Manual steps are skipped.
   * @param options `values`: its variables, such as `{ node: 'vault-2' }`
   * @throws {StepFailed} when a step fails; {PostconditionMissed} when it has not done its job
   * @example await sandbox.runProcedure('restore-cluster')
   */
  async runProcedure(
    procedure: string,
    options: Pick<ProcedureOptions, 'values' | 'lastStep' | 'onStep' | 'correct'> = {},
  ): Promise<void> {
    const { cluster } = this
    const { values = {}, lastStep } = options
    const { runbook } = this.#setup
    const place = describeSite(cluster)
    const { origin, steps } = findProcedure(procedure, { runbook, values, ...place })
    const last = steps.at(-1)?.number ?? 0
    if (lastStep !== undefined && lastStep > last) {
      throw new WrongInput(
        `lastStep is ${lastStep}, but the procedure ${procedure} has only steps 1 to ${last}`,
      )
    }
    if (origin === 'built-in' && runbook?.folder !== undefined) {
      const text = `Your runbook has no procedure for ${procedure}, so the built-in one runs`
      this.#events.add({ type: 'note', text })
    }
    const operator = await this.openOperator()
    const scope = { cluster, events: this.#events, signal: this.#stopping.signal }
    const setting = { ...scope, operator, checks: new ProcedureChecks(scope), faults: this.faults }
    // Commands such as `status` load this file, and run no procedure.
    const { runProcedure } = await import('../session/run-procedure.ts')
    await runProcedure({ ...setting, hasOtherClients: true }, procedure, { ...options, runbook })
  }

  /**
   * Runs a command on the operator's host, with the on-call token. `output` includes stderr.
   * @example const { exitCode, output } = await sandbox.exec('vault', 'status')
   */
  async exec(...command: readonly string[]): Promise<{ exitCode: number; output: string }> {
    await this.openOperator()
    const { cluster } = this
    const text = maskCommand(command, cluster.nodes, cluster.secrets)
    this.#events.add({ type: 'command', text })
    const result = await runInShell(await cluster.operator(), command)
    const { exitCode } = result
    if (exitCode !== 0) this.#events.add({ type: 'command-failed', text, exitCode })
    return result
  }

  /**
   * Waits until a write through the load balancer succeeds, such as after a failover.
   * @throws {WaitTimeoutError} with the last error, after `withinMs`; default: 1 min
   */
  async waitUntilServing(withinMs = minutes(1)): Promise<void> {
    const { signal } = this.#stopping
    const write = () =>
      this.cluster
        .vault('balancer')
        .call('POST', `${CLIENT_PATH}canary`, { body: { data: {} }, withinMs: 1000, signal })
    await until('a write succeeds', write, { withinMs, everyMs: 100, signal })
  }

  /**
   * Connects a testcontainers container to the cluster's network, and gives it the equivalent of
   * {@link clientEnv}.
   * @example await using shop = await sandbox.join(new GenericContainer('shop:4.2')).start()
   */
  join<Container extends Joinable<Container>>(container: Container): Container {
    const { network, hosts } = this.cluster.applications
    const { variables, files } = buildContainerEnvironment(this.cluster)
    const contents = files.map(({ path, content }) => ({ content: String(content), target: path }))
    return container
      .withNetworkMode(network)
      .withExtraHosts(Object.entries(hosts).map(([host, ipAddress]) => ({ host, ipAddress })))
      .withEnvironment({ ...variables })
      .withCopyContentToContainer(contents)
  }

  /** Writes the logs of the servers and the load balancer, with secrets masked. Returns the folder. */
  async saveLogs(folder = join('reports/logs', this.cluster.data.run)): Promise<string> {
    mkdirSync(folder, { recursive: true })
    for (const [name, log] of Object.entries(await this.cluster.logs())) {
      writeFileSync(join(folder, `${name}.log`), maskSecrets(log, this.cluster.secrets))
    }
    return folder
  }

  /** Removes the cluster, and ends all calls that are in progress. Idempotent. */
  stop(): Promise<void> {
    this.#stopped ??= this.#remove()
    return this.#stopped
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop()
  }

  /** Serves the stubs of the operator's host, until this process ends. @internal */
  openOperator(): Promise<Operator> {
    this.#stopping.signal.throwIfAborted()
    this.#operator ??= openOperator(this.cluster, this.#events, this.#setup.runbook)
    return this.#operator
  }

  /** Reads the list of active faults again, which other processes may have changed. @internal */
  loadFaults(): void {
    this.#faults.clear()
    for (const file of readdirSync(this.#faultFolder)) {
      const saved = JSON.parse(readFileSync(join(this.#faultFolder, file), 'utf8'))
      this.#faults.set(saved.id, { ...saved, kind: getFaultKind(saved.kind.name) })
    }
  }

  /** Removes faults from the list of active faults, without healing them. @internal */
  forget(...faults: readonly PlannedFault[]): void {
    for (const fault of faults) {
      this.#faults.delete(fault.id)
      rmSync(this.#locateFault(fault), { force: true })
    }
  }

  /** A release that cannot reload its Raft timing would react to a fault too late at first. */
  async #waitForRaftTiming(signal: AbortSignal): Promise<void> {
    const { cluster } = this
    const leftMs = (cluster.data.settlesAt ?? 0) - cluster.now()
    if (leftMs <= 0) return
    const text = `waiting ${formatMs(leftMs)} until the new servers use their normal Raft timeouts`
    this.#events.add({ type: 'note', text })
    await pause(leftMs, signal)
  }

  get #faultFolder(): string {
    return join(this.#setup.folder, 'faults')
  }

  #locateFault = ({ id }: PlannedFault): string => join(this.#faultFolder, `${id}.json`)

  #lastId = 0

  #nextId(): number {
    this.#lastId = Math.max(this.#lastId, ...this.#faults.keys()) + 1
    return this.#lastId
  }

  #checkWitnessed(fault: PlannedFault): void {
    const miss = ofType(this.#events.all, 'not-witnessed').find((each) => each.fault === fault.id)
    if (miss !== undefined)
      throw new NotDone(`${formatPlannedFault(fault)} did not take effect: ${miss.saw}`)
  }

  async #remove(): Promise<void> {
    this.#stopping.abort(new Error('the cluster was stopped'))
    // Ignore errors: the operator's host may be broken, and is about to be removed.
    await this.#operator?.then((operator) => operator.close()).catch(() => {})
    this.cluster.close()
    await removeRun((await connectEngine()).docker, this.cluster.data.run)
    this.#events.close()
    rmSync(this.#setup.folder, { recursive: true, force: true })
  }
}

/** Makes this process trust a CA. Node reads `NODE_EXTRA_CA_CERTS` only at start-up. */
function trust(ca: string | undefined): void {
  if (ca === undefined) return
  if (tls.setDefaultCACertificates) tls.setDefaultCACertificates([...tls.getCACertificates(), ca])
  else say('this process cannot trust the CA of the cluster: that needs Node 24.5 or newer')
}

class NotDone extends Error {
  override readonly name = 'NotDone'
  readonly exitCode = 1
}
