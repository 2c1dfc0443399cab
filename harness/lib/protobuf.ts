/** Reads and writes the Protocol Buffers wire format without a schema. */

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
  const span = spanAt(buffer, at)
  return span && { bytes: buffer.subarray(span.start, span.end), end: span.end }
}

/** Offsets in a buffer. */
export type Span = { readonly start: number; readonly end: number }

/** Where the bytes of a length-delimited value are. `undefined` if it is truncated. */
export function spanAt(buffer: Buffer, at: number): Span | undefined {
  const length = varintAt(buffer, at)
  if (length === undefined || !(length.end + length.number <= buffer.length)) return undefined
  return { start: length.end, end: length.end + length.number }
}

/** A varint. `undefined` if it is truncated, or longer than the 10 bytes of a 64-bit number. */
export function varintAt(buffer: Buffer, at: number): { number: number; end: number } | undefined {
  let number = 0
  for (let i = 0; i < 10 && at + i < buffer.length; i++) {
    const byte = buffer[at + i] as number
    number += (byte & 127) * 128 ** i
    if (byte < 128) return { number, end: at + i + 1 }
  }
  return undefined
}

/** Encodes a varint. */
export const varint = (value: number): number[] =>
  value < 128 ? [value] : [(value % 128) + 128, ...varint(Math.floor(value / 128))]

/** Encodes a field with a whole number. */
export const integer = (number: number, value: number): Buffer =>
  Buffer.from([number * 8, ...varint(value)])

/** Encodes a field with a string, with bytes, or with a message of these fields. */
export function field(number: number, ...parts: readonly (Buffer | string)[]): Buffer {
  const buffers = parts.map((part) => (typeof part === 'string' ? Buffer.from(part) : part))
  const length = buffers.reduce((sum, { length }) => sum + length, 0)
  return Buffer.concat([Buffer.from([number * 8 + 2, ...varint(length)]), ...buffers])
}
