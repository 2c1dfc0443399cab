/** `14 kB`, `1.25 GB`: decimal units, three significant digits. */
export const formatBytes = (bytes: number): string => withPrefix(bytes, 'B')

/** `34.4 Mbit/s`, for this many bytes in this time. */
export const formatBandwidth = (bytes: number, ms: number): string =>
  withPrefix((bytes * 8000) / ms, 'bit/s')

function withPrefix(value: number, unit: string, prefixes = ['', 'k', 'M', 'G', 'T']): string {
  const [prefix, ...larger] = prefixes
  const rounded = Number(value.toPrecision(3))
  if (rounded < 1000 || larger.length === 0) return `${rounded} ${prefix}${unit}`
  return withPrefix(value / 1000, unit, larger)
}
