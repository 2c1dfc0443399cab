/** Reads and writes the Protocol Buffers wire format without a schema. */

/** Returns all length-delimited values (strings, bytes, messages) of field number `wanted`. */
export const decodeFields = (message: Buffer | undefined, wanted: number): readonly Buffer[] =>
  listValues(message, wanted).filter((value) => typeof value !== 'number')

/** Returns the integer or the boolean in field number `wanted`. An absent field is 0. */
export const decodeInteger = (message: Buffer | undefined, wanted: number): number =>
  listValues(message, wanted).find((value) => typeof value === 'number') ?? 0

function listValues(message: Buffer = Buffer.alloc(0), wanted: number) {
  const found: (Buffer | number)[] = []
  for (let at = 0; at < message.length; ) {
    const tag = decodeVarint(message, at)
    if (tag === undefined) break
    const value =
      tag.number % 8 === 2 ? decodeBytes(message, tag.end) : decodeVarint(message, tag.end)
    if (value === undefined) break
    if (tag.number >> 3 === wanted) found.push('bytes' in value ? value.bytes : value.number)
    at = value.end
  }
  return found
}

/** Reads the length-delimited value at an offset. Returns `undefined` if it is truncated. */
export function decodeBytes(buffer: Buffer, at: number) {
  const span = decodeSpan(buffer, at)
  return span && { bytes: buffer.subarray(span.start, span.end), end: span.end }
}

export type ByteRange = { readonly start: number; readonly end: number }

/** Returns the offsets of a length-delimited value, or `undefined` if it is truncated. */
export function decodeSpan(buffer: Buffer, at: number): ByteRange | undefined {
  const length = decodeVarint(buffer, at)
  if (length === undefined || !(length.end + length.number <= buffer.length)) return undefined
  return { start: length.end, end: length.end + length.number }
}

/** Reads a varint. Returns `undefined` if it is truncated or exceeds 10 bytes (64 bits). */
export function decodeVarint(buffer: Buffer, at: number) {
  let number = 0
  for (let i = 0; i < 10 && at + i < buffer.length; i++) {
    const byte = buffer[at + i] as number
    number += (byte & 127) * 128 ** i
    if (byte < 128) return { number, end: at + i + 1 }
  }
  return undefined
}

export const encodeVarint = (value: number): number[] =>
  value < 128 ? [value] : [(value % 128) + 128, ...encodeVarint(Math.floor(value / 128))]

/** Encodes an integer field. */
export const encodeInteger = (number: number, value: number): Buffer =>
  Buffer.from([number * 8, ...encodeVarint(value)])

/** Encodes a length-delimited field from strings, bytes, or the fields of a nested message. */
export function encodeField(number: number, ...parts: readonly (Buffer | string)[]): Buffer {
  const buffers = parts.map((part) => (typeof part === 'string' ? Buffer.from(part) : part))
  const length = buffers.reduce((sum, { length }) => sum + length, 0)
  return Buffer.concat([Buffer.from([number * 8 + 2, ...encodeVarint(length)]), ...buffers])
}
