import { randomUUID } from 'node:crypto'
import type { PodContainer } from '../../cluster/pod.ts'
import type { OpenProcess } from '../../cluster/shell.ts'
import { getErrorMessage } from '../../lib/error-message.ts'
import { shellQuote } from '../../lib/quoted.ts'
import { formatMs } from '../../lib/time.ts'
import type { AppService } from './compose.ts'
import type { HealthResult } from './instance.ts'

type Check = NonNullable<AppService['check']>

const DOWN = 'the container is down'

/**
 * Runs the health check of a container. Each `docker exec` costs 0.1 s of CPU time, which would
 * slow the recovery down. So the checks reuse one shell, if the image has a shell.
 */
export class HealthChecker {
  readonly #container: PodContainer
  readonly #check: Check
  #hasShell: boolean | undefined
  #shell: OpenProcess | undefined
  #running: Promise<HealthResult> | undefined

  constructor(container: PodContainer, check: Check) {
    this.#container = container
    this.#check = check
  }

  /** Runs the check, which fails if the container is down. Concurrent callers share one result. */
  run(): Promise<HealthResult> {
    this.#running ??= this.#execute()
      .then(({ exitCode, output }) => ({ isHealthy: exitCode === 0, output }))
      .catch((error) => {
        this.close()
        const isDown = (error as { statusCode?: number }).statusCode === 409
        return { isHealthy: false, output: isDown ? DOWN : getErrorMessage(error) }
      })
      .finally(() => {
        this.#running = undefined
      })
    return this.#running
  }

  /** Closes the shell. A later check opens a new one. */
  close(): void {
    this.#shell?.stream.end()
    this.#shell = undefined
  }

  async #execute(): Promise<{ readonly exitCode: number; readonly output: string }> {
    const { command, withinMs } = this.#check
    this.#hasShell ??= await this.#container.has('/bin/sh')
    if (!this.#hasShell) return this.#container.exec(command, { withinMs })
    if (this.#shell === undefined || this.#shell.output.closed) {
      this.#shell = await this.#container.open(['/bin/sh'], { env: {}, cwd: '' })
      this.#shell.stream.on('error', () => {}) // reported when the shell's output closes
    }
    return runInShell(this.#shell, this.#check)
  }
}

async function runInShell({ stream, output: from }: OpenProcess, { command, withinMs }: Check) {
  const mark = randomUUID()
  const end = new RegExp(`${mark} (\\d+)\\n`)
  const { promise, resolve, reject } = Promise.withResolvers<RegExpExecArray>()
  let output = ''
  const onData = (text: string) => {
    output = `${output}${text}`.slice(-4000)
    const found = end.exec(output)
    if (found !== null) resolve(found)
  }
  const onClose = () => reject(new Error(DOWN))
  const timer = setTimeout(() => reject(new Error(`no result in ${formatMs(withinMs)}`)), withinMs)
  from.on('data', onData).on('close', onClose)
  try {
    stream.write(`(exec ${command.map(shellQuote).join(' ')}) < /dev/null 2>&1; echo ${mark} $?\n`)
    const found = await promise
    return { exitCode: Number(found[1]), output: output.slice(0, found.index) }
  } finally {
    clearTimeout(timer)
    from.off('data', onData).off('close', onClose)
  }
}
