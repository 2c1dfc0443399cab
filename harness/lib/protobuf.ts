/** Reads the Protocol Buffers wire format without a schema. */

/** All length-delimited values of a field: strings, bytes and messages. */
export function fieldsOf(message: Buffer = Buffer.alloc(0), wanted: number): readonly Buffer[] {
  const found: Buffer[] = []
  for (let at = 0; at < message.length; ) {
    const tag = varintAt(message, at)
    if (tag === undefined) break
    const value = tag.number % 8 === 2 ? bytesAt(message, tag.end) : varintAt(message, tag.end)
    if (value === undefined) break
    if ('bytes' in value && tag.number >> 3 === wanted) found.push(value.bytes)
    at = value.end
  }
  return found
}

/** A length-delimited value. `undefined` if it is truncated. */
export function bytesAt(buffer: Buffer, at: number): { bytes: Buffer; end: number } | undefined {
  const length = varintAt(buffer, at)
  const end = length === undefined ? Number.POSITIVE_INFINITY : length.end + length.number
  return end > buffer.length ? undefined : { bytes: buffer.subarray(length?.end, end), end }
}

/** A varint. `undefined` if it is truncated. */
export function varintAt(buffer: Buffer, at: number): { number: number; end: number } | undefined {
  let number = 0
  for (let i = 0; at + i < buffer.length; i++) {
    const byte = buffer[at + i] as number
    number += (byte & 127) * 128 ** i
    if (byte < 128) return { number, end: at + i + 1 }
  }
  return undefined
}
