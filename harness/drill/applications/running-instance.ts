import type { OnResponse } from '../../cluster/pod.ts'
import { getErrorMessage } from '../../lib/error-message.ts'
import type { JsonLines } from '../../lib/json-lines.ts'
import { quoteLastLines } from '../../lib/quote-lines.ts'
import { maskCredentials } from '../../lib/secret.ts'
import { ignoreReported } from '../../lib/storage.ts'
import { NotYet, pause, until, WaitTimeoutError } from '../../lib/until.ts'
import {
  CHECK_EVERY_MS,
  type HealthCheck,
  type InstanceName,
  STABLE_MS,
  type Symptom,
} from '../../verdict/record/applications.ts'
import type { EventLog } from '../../verdict/record/event-log.ts'
import type { Redactor } from '../secrets/redactor.ts'
import { ApplicationFailed, type Deployment } from './instance.ts'

type Setup = {
  readonly application: string
  readonly instance: InstanceName
  /** Deploys the instance, without starting it. */
  readonly create: () => Promise<Deployment>
  readonly events: EventLog
  /** Returns the Unix time in milliseconds, on the clock that the instance's log uses. */
  readonly now: () => number
  readonly checks: JsonLines<HealthCheck>
  readonly redactor: Redactor
}

/** Error messages of Vault, OpenBao, their agents and common SDKs, by symptom. */
const PATTERNS: readonly (readonly [Symptom, RegExp])[] = [
  ['secret-id-refused', /invalid (role or )?secret.?id/i],
  ['secret-id-missing', /no known secret id/i],
  [
    'login-refused',
    /\/login\b[\s\S]{0,200}(permission denied|\b403\b)|permission denied.*\/login\b/i,
  ],
  ['token-refused', /permission denied|invalid token|forbidden|(?<![\w.:-])403(?![\w.:-]\w)/i],
]

/** Matches a "permission denied" that comes from the file system, not from Vault. */
const FILE_PERMISSION_ERROR =
  /EACCES|Errno 13|\b(open|mkdir|remove) \S+: permission|: Permission denied/

/** One instance of an application. Its health check runs once a second, even during a redeploy. */
export class RunningInstance {
  readonly application: string
  readonly instance: InstanceName
  readonly #setup: Setup
  readonly #closed = new AbortController()
  #deployment: Deployment
  #start = new AbortController()
  #starting: Promise<void> = Promise.resolve()
  #startError: string | undefined
  #watch: Promise<void> | undefined
  /** The logs of earlier deployments. */
  #oldLogs = ''
  /** The last health check, and when the current streak of passing checks began. */
  #last: (HealthCheck & { readonly since?: number }) | undefined
  #responses: Pick<HealthCheck, 'servedAt' | 'refusedAt'> = {}
  /** The output of the last failed health check, and its end time on the log's clock. */
  #failure = { output: '', utc: '' }

  constructor(setup: Setup, deployment: Deployment) {
    this.application = setup.application
    this.instance = setup.instance
    this.#setup = setup
    this.#deployment = deployment
  }

  /** Starts the instance in the background. {@link waitUntilHealthy} reports a failed start. */
  start(): void {
    this.#record('started', this.#deployment.images)
    this.#launch()
    this.#watch = this.#runChecks().catch(ignoreReported)
  }

  async restart(): Promise<void> {
    this.#record('restarted', '')
    await this.#cancelStart()
    await this.#deployment.stop()
    this.#launch()
  }

  /** Replaces the current deployment with a new one, which has new files. */
  async redeploy(): Promise<void> {
    const next = await this.#setup.create()
    if (this.#closed.signal.aborted) return next.remove()
    this.#record('redeployed', next.images)
    await this.#cancelStart()
    const old = this.#deployment
    this.#oldLogs += await old.logs()
    this.#deployment = next
    await old.remove()
    this.#launch()
  }

  /** Whether all health checks have passed for the last `forMs`, counting only after `since`. */
  wasHealthy(since: number, forMs: number): boolean {
    const last = this.#last
    return last?.since !== undefined && last.to - Math.max(last.since, since) >= forMs
  }

  noteResponse: OnResponse = (response) => {
    if (this.#start.signal.aborted) return // the deployment is being replaced
    this.#responses[`${response}At`] = this.#setup.events.clock.now()
  }

  /** Whether Vault has served the instance after `since`, and has not refused it lately. */
  isServed(since: number): boolean {
    const { to = 0, servedAt = 0, refusedAt = -Infinity } = this.#last ?? {}
    return servedAt >= Math.max(since, refusedAt) && to - refusedAt >= STABLE_MS
  }

  /** @throws {ApplicationFailed} with the last log lines, on exit or timeout */
  async waitUntilHealthy(signal: AbortSignal): Promise<void> {
    const findEnd = async () => {
      if (this.#last?.since !== undefined) return undefined
      const end = this.#startError ?? (await this.#deployment.findExit())
      if (end === undefined) throw new NotYet('its health check fails')
      return end
    }
    const wait = { withinMs: this.#deployment.startsWithinMs, everyMs: 200, signal }
    const why = await until('its health check passes', findEnd, wait).catch((error) => {
      if (error instanceof WaitTimeoutError) return 'its health check did not pass in time'
      throw error
    })
    if (why === undefined) return
    const lines = await this.#lastLines()
    // If only a later instance fails, shared credentials are the likely cause.
    const hint = 'If each instance needs its own credentials, add "deploy".'
    throw new ApplicationFailed({
      because: `the application ${this.application} does not work before the fault`,
      explanation: [`${why}; ${this.#describe(lines)}`],
      output: quoteLastLines(lines.map(this.#redact).join('\n')),
      hint: this.instance === 'first' ? undefined : hint,
    })
  }

  /** Stops the health checks. A check in progress is not recorded. */
  endChecks(): void {
    this.#closed.abort()
  }

  /**
   * Records the final state, removes the instance, and returns its log with secrets masked.
   * @param lockedRoles the role IDs of the AppRoles that are locked out
   */
  async close(lockedRoles: readonly string[]): Promise<string> {
    this.endChecks()
    try {
      await this.#cancelStart()
      if (this.#watch !== undefined) await this.#recordEnd(lockedRoles)
      return this.#setup.redactor.redact(this.#oldLogs + (await this.#deployment.logs()))
    } finally {
      await this.#deployment.remove()
      await this.#watch
    }
  }

  #launch(): void {
    if (this.#closed.signal.aborted) return
    this.#start = new AbortController()
    this.#startError = undefined
    this.#responses = {}
    const { signal } = this.#start
    this.#starting = this.#deployment.start(signal).catch((error) => {
      if (!signal.aborted) this.#startError = getErrorMessage(error)
    })
  }

  async #cancelStart(): Promise<void> {
    this.#start.abort()
    await this.#starting
  }

  async #runChecks(): Promise<void> {
    const { application, instance, events, checks } = this.#setup
    const { signal } = this.#closed
    while (!signal.aborted) {
      const from = events.clock.now()
      const { isHealthy, output } = await this.#deployment.check()
      if (signal.aborted) return
      const to = events.clock.now()
      const check = { application, instance, from, to, isHealthy, ...this.#responses }
      checks.append(check)
      const since = this.#last?.since
      this.#last = { ...check, ...(isHealthy && { since: since ?? to }) }
      if (!isHealthy) this.#failure = { output, utc: new Date(this.#setup.now()).toISOString() }
      if (isHealthy && since === undefined) this.#record('passes', '')
      if (!isHealthy && since !== undefined) this.#record('fails', this.#checkOutput())
      await pause(Math.max(0, CHECK_EVERY_MS - (to - from)), signal).catch(() => {})
    }
  }

  #record(change: 'started' | 'restarted' | 'redeployed' | 'passes' | 'fails', saw: string): void {
    const { application, instance, events } = this.#setup
    events.add({ type: 'application', application, instance, change, saw })
  }

  async #recordEnd(lockedRoles: readonly string[]): Promise<void> {
    const { application, instance, events } = this.#setup
    const lines = await this.#lastLines()
    const printed = [...lines, this.#failure.output]
      .filter((line) => !FILE_PERMISSION_ERROR.test(line))
      .join('\n')
    const words = this.#deployment.settings.flatMap(({ content }) =>
      String(content).split(/[^\w.-]/),
    )
    const symptoms: Symptom[] = PATTERNS.flatMap(([name, text]) => (text.test(printed) ? name : []))
    if (lockedRoles.some((role) => words.includes(role))) symptoms.push('locked-out')
    if (await this.#deployment.findExit()) symptoms.push('exited')
    // An agent is still waiting if its log ends with a back-off: a login would add several lines.
    if (/\bbackoff"?[=:]/.test(lines.slice(-3).join())) symptoms.push('backing-off')
    const saw = this.#describe(lines)
    events.add({ type: 'application-end', application, instance, symptoms, saw })
  }

  /** Returns the last ten log lines, without timestamps. Lines after a recovery are ignored. */
  async #lastLines(): Promise<readonly string[]> {
    const isDown = this.#last?.since === undefined || !this.isServed(0)
    // A private key has several lines, so it must be masked before they are separated.
    return maskCredentials(await this.#deployment.logs())
      .split('\n')
      .filter((line) => isDown || line < this.#failure.utc)
      .map((line) => line.replace(/^\S+ ?/, ''))
      .filter((line) => /\w/.test(line))
      .slice(-10)
  }

  #redact = (line: string): string => this.#setup.redactor.redact(line).slice(0, 500)

  #checkOutput(): string {
    const output = this.#setup.redactor.redact(this.#failure.output)
    return shorten(output.trim().split('\n').at(-1) ?? '')
  }

  /** Quotes the last failed health check, and the last log line that mentions an error. */
  #describe(lines: readonly string[]): string {
    const isError = (line: string) => /error|denied|fail|invalid|exception/i.test(line)
    const line = lines.findLast(isError) ?? lines.at(-1)
    const output = this.#checkOutput()
    const logged =
      line === undefined ? 'its log is empty' : `its log says "${shorten(this.#redact(line))}"`
    return output === '' ? logged : `its health check says "${output}", and ${logged}`
  }
}

const shorten = (line: string): string =>
  line
    .replace(/^[\s|*]+/, '')
    .trimEnd()
    .slice(0, 200)
