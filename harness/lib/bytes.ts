import { WrongInput } from './wrong-input.ts'

/** Formats a size with decimal units and three significant digits: `14 kB`, `1.25 GB`. */
export const formatBytes = (bytes: number): string => formatScaled(bytes, 'B')

/** Formats the rate of a transfer of `bytes` in `ms`: `34.4 Mbit/s`. */
export const formatBandwidth = (bytes: number, ms: number): string =>
  formatScaled((bytes * 8000) / ms, 'bit/s')

function formatScaled(value: number, unit: string, prefixes = ['', 'k', 'M', 'G', 'T']): string {
  const [prefix, ...larger] = prefixes
  const rounded = Number(value.toPrecision(3))
  if (rounded < 1000 || larger.length === 0) return `${rounded} ${prefix}${unit}`
  return formatScaled(value / 1000, unit, larger)
}

const FACTORS: Readonly<Record<string, number>> = {
  '': 1,
  k: 1e3,
  M: 1e6,
  G: 1e9,
  T: 1e12,
  Ki: 2 ** 10,
  Mi: 2 ** 20,
  Gi: 2 ** 30,
  Ti: 2 ** 40,
}

/** A number of bytes, with or without a unit. */
export const SIZE = /^(\d+(?:\.\d+)?) ?(?:(|k|[MGT]|[KMGT]i)B)?$/
/** A bandwidth in bits per second, with its unit. */
export const BANDWIDTH = /^(\d+(?:\.\d+)?) ?([kMG])bit\/s$/

/** Parses `500MB`, `1.5GiB` or `4096` into bytes. @throws {WrongInput} for other text */
export const parseBytes = (text: string): number =>
  parse(text, SIZE, 'a size such as 500MB or 2GiB')

/** Parses `100Mbit/s` into bits per second. @throws {WrongInput} for other text */
export const parseBandwidth = (text: string): number =>
  parse(text, BANDWIDTH, 'a bandwidth such as 500kbit/s, 100Mbit/s or 1Gbit/s')

function parse(text: string, pattern: RegExp, wanted: string): number {
  const [, number, prefix = ''] = pattern.exec(text.trim()) ?? []
  const value = Math.round(Number(number) * (FACTORS[prefix] ?? Number.NaN))
  if (!(value > 0 && Number.isSafeInteger(value)))
    throw new WrongInput(`"${text}" is not ${wanted}`)
  return value
}
