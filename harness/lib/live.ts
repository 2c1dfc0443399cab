/** The live area: lines at the bottom of a terminal, which show what is running and leave nothing behind. */

import chalk from 'chalk'
import { wrapAnsi } from 'fast-wrap-ansi'
import { escapeForTerminal } from './escape.ts'
import { maskCredentials } from './secret.ts'

const REDRAW_MS = 500
/** Lines are erased one by one. If one sequence erases the whole screen, tmux saves it in the scrollback. */
const ERASE_LINE_ABOVE = '\r\u001b[A\u001b[2K'

/** Whether a person watches a terminal. Otherwise the output is a log, which gets only whole lines. */
export const isLive = (): boolean =>
  Boolean(process.stdout.isTTY && process.stderr.isTTY) &&
  process.env.TERM !== 'dumb' &&
  !process.env.CI

let shared: LiveArea | undefined

/** Shows the lines that `describe` returns, until the result is disposed. A log gets nothing. */
export function showLive(describe: Describe): Disposable {
  if (!isLive()) return new DisposableStack()
  shared ??= new LiveArea(process.stderr, [process.stdout, process.stderr])
  return shared.show(describe)
}

type Describe = () => readonly string[]
type Stream = Pick<NodeJS.WriteStream, 'write'>
type Screen = Stream & Pick<NodeJS.WriteStream, 'columns' | 'rows'>

/**
 * While the area is shown, it intercepts the output streams. All other output therefore appears above
 * it, including a `console.log` in a user's scenario. It stays hidden while a prompt waits.
 */
export class LiveArea {
  readonly #screen: Screen
  readonly #streams: readonly Stream[]
  readonly #write: (text: string) => void
  readonly #parts = new Set<Describe>()
  #interception: Disposable | undefined
  #drawnLines = 0
  #isAtLineStart = true

  constructor(screen: Screen, streams: readonly Stream[]) {
    this.#screen = screen
    this.#streams = streams
    this.#write = screen.write.bind(screen)
  }

  show(describe: Describe): Disposable {
    if (this.#parts.size === 0) this.#interception = this.#intercept()
    this.#parts.add(describe)
    this.#draw()
    return {
      [Symbol.dispose]: () => {
        this.#parts.delete(describe)
        this.#draw()
        if (this.#parts.size === 0) this.#interception?.[Symbol.dispose]()
      },
    }
  }

  #intercept(): Disposable {
    const undo = new DisposableStack()
    undo.use(setInterval(() => this.#draw(), REDRAW_MS).unref())
    for (const stream of this.#streams) {
      const { write } = stream
      undo.defer(() => {
        stream.write = write
      })
      stream.write = (chunk: string | Uint8Array, ...rest: never[]) => {
        this.#replace([])
        const result = write.call(stream, chunk, ...rest)
        if (chunk.length > 0) this.#isAtLineStart = Buffer.from(chunk).toString().endsWith('\n')
        this.#draw()
        return result
      }
    }
    return undo
  }

  /** A line that wraps, or that has scrolled out of the terminal, could not be erased. */
  #draw(): void {
    if (!this.#isAtLineStart) return
    const { columns, rows } = this.#screen
    const lines = [...this.#parts]
      .flatMap((describe) => describe())
      .slice(-Math.max(1, (rows || 24) - 2))
    this.#replace(
      lines.map((line) => truncate(escapeForTerminal(maskCredentials(line)), columns || 80)),
    )
  }

  #replace(lines: readonly string[]): void {
    const erase = ERASE_LINE_ABOVE.repeat(this.#drawnLines)
    const text = erase + lines.map((line) => `${line}\n`).join('')
    if (text !== '') this.#write(text)
    this.#drawnLines = lines.length
  }
}

function truncate(line: string, columns: number): string {
  const options = { hard: true, wordWrap: false, trim: false }
  const [first = '', ...rest] = wrapAnsi(line, columns - 2, options).split('\n')
  return rest.length > 0 ? `${first}${chalk.dim('…')}` : first
}
