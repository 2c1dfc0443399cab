import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Cluster } from '../../cluster/cluster.ts'
import { inServingRegion } from '../../cluster/serving-region.ts'
import { findLockedRoles } from '../../cluster/vault/lockout.ts'
import type { File } from '../../lib/files.ts'
import { JsonLines } from '../../lib/json-lines.ts'
import { NeverHappened, NotYet, until } from '../../lib/until.ts'
import type { Deployments } from '../../runbook/stubs/applications.ts'
import {
  type Application,
  type Copy,
  type HealthCheck,
  STABLE_MS,
} from '../../verdict/record/applications.ts'
import type { EventLog } from '../../verdict/record/event-log.ts'
import { keepTime } from './clock.ts'
import { createInContainers } from './in-containers.ts'
import { ApplicationFailed, type Instance } from './instance.ts'
import { createOnHost } from './on-host.ts'
import { Redactor } from './redactor.ts'
import { RunningCopy } from './running-copy.ts'
import { runScript } from './scripts.ts'

type Setup = {
  readonly planned: readonly Application[]
  /** How long each may take to recover after Vault. */
  readonly limitMs: number
  readonly cluster: Cluster
  readonly events: EventLog
  /** Of the scenario's record. */
  readonly folder: string
}

/**
 * The applications of one scenario. Up to three copies of each run through it, because the same
 * program recovers differently: its token may be older than the backup, or newer, or it has none yet.
 * The methods are the phases, in their order.
 */
export class Applications implements Deployments {
  readonly names: readonly string[]
  readonly #setup: Setup
  readonly #checks: JsonLines<HealthCheck>
  readonly #redactor: Redactor
  readonly #copies: RunningCopy[] = []
  /** What the `setup` of each has written. */
  readonly #files = new Map<Application, readonly File[]>()
  readonly #closed = new AbortController()
  #clock: Promise<void> | undefined
  #deployments = 0
  /** Copies that wait for the first fault. Missing until that is prepared. */
  #waiting: RunningCopy[] | undefined

  constructor(setup: Setup) {
    this.#setup = setup
    this.names = setup.planned.map(({ name }) => name)
    this.#checks = new JsonLines(join(setup.folder, 'applications.jsonl'))
    this.#redactor = new Redactor(setup.cluster.secrets)
  }

  /**
   * Runs each `setup`, and starts the first copies. The operator's host must be prepared.
   * @throws {ApplicationFailed} if a script fails, or a copy does not become healthy
   */
  async start(signal: AbortSignal): Promise<void> {
    const { planned, cluster } = this.#setup
    cluster.isReusable = false
    this.#clock = keepTime(cluster, this.#closed.signal)
    // Two scripts may enable the same auth method.
    for (const each of planned) this.#files.set(each, await this.#run(each, 'setup', []))
    await this.#startHealthy(await this.#create(['first']), signal)
  }

  /**
   * Before the first fault: starts the copies that are newer than the backup, and deploys those for
   * the outage.
   * @throws {ApplicationFailed} if a new copy does not work, although the first one does
   */
  async beforeFault(hasBackup: boolean, signal: AbortSignal): Promise<void> {
    if (this.#waiting !== undefined) return
    this.#waiting = []
    const created = await this.#create(hasBackup ? ['after-backup', 'in-outage'] : ['in-outage'])
    this.#waiting = created.filter(({ copy }) => copy === 'in-outage')
    await this.#startHealthy(
      created.filter(({ copy }) => copy === 'after-backup'),
      signal,
    )
  }

  /** Starts the copies for the outage. It returns at once, so it delays no repair. */
  afterFault(): void {
    for (const copy of this.#waiting?.splice(0) ?? []) copy.start()
  }

  /** `drill-app deploy`: replaces each copy, with the files of `setup` and of a new `deploy`. */
  async deploy(name: string): Promise<void> {
    await settleAll(this.#running(name).map((copy) => copy.redeploy()))
  }

  /** `drill-app restart`: restarts each copy, with the files that it has now. */
  async restart(name: string): Promise<void> {
    await settleAll(this.#running(name).map((copy) => copy.restart()))
  }

  /** Waits until the check of each copy passes, at most for this long and for their limit. */
  async waitForChecks(atMostMs: number, signal: AbortSignal): Promise<void> {
    await this.#waitUntilHealthy(0, Math.min(atMostMs, this.#setup.limitMs), signal)
  }

  /** Waits until all copies work, or until those that do not have missed their limit. */
  async waitForRecovery(signal: AbortSignal): Promise<void> {
    await this.#waitUntilHealthy(STABLE_MS, this.#setup.limitMs + STABLE_MS + 2000, signal)
    for (const copy of this.#copies) copy.endChecks()
  }

  /** Records the state and the log of each copy, and removes it. */
  async close(): Promise<void> {
    const { cluster, folder } = this.#setup
    for (const copy of this.#copies) copy.endChecks()
    this.#closed.abort()
    this.#checks.close()
    // It only explains a failure, and the cluster may be down.
    const locked = await inServingRegion(cluster, (serving) =>
      findLockedRoles(serving.vault('balancer')),
    ).catch(() => [])
    const closings = this.#copies.map(async (copy) => {
      const name = `app-${copy.application}-${copy.copy}.log`
      writeFileSync(join(folder, 'logs', name), await copy.close(locked))
    })
    await settleAll([...closings, this.#clock])
  }

  #running = (name?: string): readonly RunningCopy[] =>
    this.#copies.filter((copy) => {
      return copy.application === (name ?? copy.application) && !this.#waiting?.includes(copy)
    })

  /** A time-out is no error: the judge finds out from the health checks. */
  async #waitUntilHealthy(forMs: number, withinMs: number, signal: AbortSignal): Promise<void> {
    const since = this.#setup.events.clock.now()
    const allWork = () => {
      const failing = this.#running().find((copy) => !copy.wasHealthy(since, forMs))
      if (failing !== undefined) throw new NotYet(`${failing.application} does not work`)
    }
    await until('all applications work', allWork, { withinMs, everyMs: 100, signal }).catch(
      (error) => {
        if (!(error instanceof NeverHappened)) throw error
      },
    )
  }

  async #create(kinds: readonly Copy[]): Promise<readonly RunningCopy[]> {
    const { planned, events } = this.#setup
    const shared = {
      events,
      now: this.#setup.cluster.now,
      checks: this.#checks,
      redactor: this.#redactor,
    }
    const creations = planned.flatMap((each) =>
      kinds.map(async (copy) => {
        const create = () => this.#deployOne(each)
        const created = await RunningCopy.create({
          application: each.name,
          copy,
          create,
          ...shared,
        })
        this.#copies.push(created)
        return created
      }),
    )
    return settleAll(creations)
  }

  async #startHealthy(copies: readonly RunningCopy[], signal: AbortSignal): Promise<void> {
    await this.#redactor.addStoredValues(this.#setup.cluster)
    for (const copy of copies) copy.start()
    for (const copy of copies) {
      await copy.waitUntilHealthy(signal).catch((error) => {
        // If the first copy is down too, the scenario has broken both. That is for the judge.
        const [first = copy] = this.#running(copy.application)
        if (first === copy || first.wasHealthy(0, 0) || signal.aborted) throw error
      })
    }
  }

  async #deployOne(application: Application): Promise<Instance> {
    const { cluster } = this.#setup
    const files = await this.#run(application, 'deploy', this.#files.get(application) ?? [])
    const name = `${application.name}-${++this.#deployments}`
    const instance = await ('compose' in application
      ? createInContainers(cluster, application, name, files)
      : createOnHost(cluster, application, files))
    this.#redactor.addFiles(instance.settings)
    return instance
  }

  /** Runs a script, if the application has it. Returns `earlier` with the files that it wrote. */
  async #run(application: Application, kind: 'setup' | 'deploy', earlier: readonly File[]) {
    const script = application[kind]
    if (script === undefined) return earlier
    const { exitCode, output, files } = await runScript(this.#setup.cluster, script, earlier)
    this.#redactor.addFiles(files)
    if (exitCode === 0) return files
    // It may have printed what it has stored.
    await this.#redactor.addStoredValues(this.#setup.cluster).catch(() => {})
    const lines = this.#redactor.redact(output).trim().split('\n').slice(-10)
    const headline = `the ${kind} of ${application.name} has failed: ${script} ended with exit status ${exitCode}: ${lines.at(-1)}`
    throw new ApplicationFailed([headline, ...lines].join('\n    '))
  }
}

/** Waits for all, even if one fails: a copy that is created after the clean-up would stay. */
async function settleAll<T>(all: readonly (Promise<T> | undefined)[]): Promise<readonly T[]> {
  await Promise.allSettled(all)
  return (await Promise.all(all)) as T[]
}
