import { readCount, readOptions, readVerb } from '../../../cluster/stubs/options.ts'
import { done, NotOnNode, Unsupported } from '../../../cluster/stubs/stub.ts'
import { timeInContainers } from '../../engine/engine.ts'
import type { LogLine } from '../service.ts'
import type { HostContext, HostStub } from './context.ts'
import { getHostUnit, type LogRange, readUnit, type Unit } from './units.ts'

const OPTIONS = {
  unit: '-u --unit=',
  lines: '-n --lines=',
  since: '-S --since=',
  output: '-o --output=',
  reverse: '-r --reverse',
  follow: '-f --follow',
  quiet: '-q --quiet',
  // Ignored: a sandbox host has booted only once, uses UTC, and has no pager.
  plain: '-b --boot -e --pager-end -x --catalog -l --full -a --all --no-pager --utc',
}

type Call = LogRange & {
  /** The units given with `-u`. The default, `[undefined]`, selects the host's main unit. */
  readonly units: readonly (string | undefined)[]
  readonly format: 'short' | 'cat'
  readonly isReversed: boolean
  readonly isQuiet: boolean
}

/** Imitates `journalctl`: prints the container's log, merged with the service manager's lines. */
export const journalctl: HostStub<Call> = {
  names: ['journalctl'],
  parse(args, place) {
    const { options, operands } = readOptions('journalctl', args, OPTIONS)
    if (options.follow) throw createFollowError('journalctl')
    const [word] = operands
    if (word !== undefined) {
      throw new Unsupported(`"journalctl ${word}" is not supported; select a unit with -u`, {
        word,
      })
    }
    if (options.unit === undefined && place.host === 'operator') throw new NotOnNode('journalctl')
    return {
      units: options.unit?.map((unit) => readUnit('journalctl', unit, place)) ?? [undefined],
      tail: readCount(options.lines?.at(-1)),
      since: readSince(options.since?.at(-1)),
      format: readVerb('journalctl -o', options.output?.at(-1) ?? 'short', ['short', 'cat']),
      isReversed: 'reverse' in options,
      isQuiet: 'quiet' in options,
    }
  },
  async run(call, context) {
    const texts = call.units.map(async (name) => {
      const unit = await getHostUnit(context, name)
      const log = await unit.journal(call)
      const lines = call.isReversed ? log.toReversed() : log
      return call.format === 'cat' ? formatPlainLog(lines) : formatJournal(lines, unit, context)
    })
    const text = (await Promise.all(texts)).join('')
    return done(text || (call.isQuiet ? '' : '-- No entries --\n'))
  },
}

export const createFollowError = (program: string): Unsupported =>
  new Unsupported(`"${program} -f" never ends, and no person is there to stop it`, { word: '-f' })

export const formatPlainLog = (lines: readonly LogLine[]): string =>
  lines.map(({ text }) => `${text}\n`).join('')

/** Formats lines as journalctl does: `Oct 02 14:00:05 vault-1 vault[1]: text`. */
export function formatJournal(
  lines: readonly LogLine[],
  { name }: Unit,
  { node }: HostContext,
): string {
  const host = node?.split('.')[0] ?? 'lb'
  const formatted = lines.map(({ at, text, isFromSystemd }) => {
    const [, day, month, , time] = at.toUTCString().split(' ')
    return `${month} ${day} ${time} ${host} ${isFromSystemd ? 'systemd' : name}[1]: ${text}\n`
  })
  return formatted.join('')
}

const UNITS_MS = { s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000 }

/**
 * Reads `10 minutes ago`, `-10m`, `10m`, `today`, `yesterday` and `2026-10-02 14:00:00`, in UTC.
 * @returns milliseconds since 1970
 * @throws {Unsupported} for any other form
 */
export function readSince(word: string | undefined, now = timeInContainers()): number | undefined {
  if (word === undefined) return undefined
  const [, count, unit] =
    /^-?(\d+) ?(s(?:ec(?:ond)?s?)?|m(?:in(?:ute)?s?)?|h(?:r|ours?)?|d(?:ays?)?)(?: ago)?$/.exec(
      word,
    ) ?? []
  if (unit !== undefined) return now - Number(count) * UNITS_MS[unit[0] as keyof typeof UNITS_MS]
  const midnight = now - (now % UNITS_MS.d)
  if (word === 'today') return midnight
  if (word === 'yesterday') return midnight - UNITS_MS.d
  const [, day, time = '00:00'] =
    /^(\d{4}-\d\d-\d\d)(?:[ T](\d\d:\d\d(?::\d\d)?)Z?)?$/.exec(word) ?? []
  if (day !== undefined) return Date.parse(`${day}T${time}Z`)
  const forms = '"10 minutes ago", today or "2026-10-02 14:00"'
  throw new Unsupported(`the time "${word}" is not supported; write ${forms}`, { word })
}
