// This file reads and writes the subset of ASN.1 (X.690) that certificates and key stores need. Each value that is read
// keeps its original bytes.

export const TAG = {
  BOOLEAN: 0x01,
  INTEGER: 0x02,
  BIT_STRING: 0x03,
  OCTET_STRING: 0x04,
  OID: 0x06,
  UTF8_STRING: 0x0c,
  PRINTABLE_STRING: 0x13,
  T61_STRING: 0x14,
  IA5_STRING: 0x16,
  UTC_TIME: 0x17,
  GENERALIZED_TIME: 0x18,
  GENERAL_STRING: 0x1b,
  BMP_STRING: 0x1e,
  SEQUENCE: 0x30,
  SET: 0x31,
  /** The tag byte of an ASN.1 field with the context-specific tag [n] is `IMPLICIT + n` or `EXPLICIT + n`. */
  IMPLICIT: 0x80,
  EXPLICIT: 0xa0,
} as const

export interface DerValue {
  readonly tag: number
  readonly content: Buffer
  /** The whole value as it was read: tag, length and content. */
  readonly encoded: Buffer
}

/** This bit is set in an ASN.1 tag if the value consists of other values. */
const CONSTRUCTED = 0x20
/**
 * In the BER encoding of ASN.1, this length byte means that the value has no stated length and ends with two zero
 * bytes. Bouncy Castle and browsers write key stores in this form.
 */
const INDEFINITE = 0x80
const MAX_DEPTH = 32
const MAX_OID_BYTES = 4096
/**
 * The most values that one ASN.1 sequence may have. The limit bounds memory: a value may take only two bytes in the
 * file, but takes hundreds of bytes once it is parsed.
 */
const MAX_VALUES = 65_536

/** Parses the bytes as consecutive ASN.1 values. Throws a RangeError if they are malformed. */
function readValues(bytes: Buffer): DerValue[] {
  const values: DerValue[] = []
  for (let at = 0; at < bytes.length; at += values.at(-1)!.encoded.length) {
    if (values.length === MAX_VALUES) throw new RangeError(`an ASN.1 value has more than ${MAX_VALUES} fields`)
    values.push(readValue(bytes.subarray(at)))
  }
  return values
}

/**
 * Parses the ASN.1 value at the start of the bytes, and ignores what follows it. Throws a RangeError if the value is
 * malformed.
 */
export function readValue(bytes: Buffer, depth = 0): DerValue {
  const [tag, first] = [bytes.readUInt8(0), bytes.readUInt8(1)]
  if (first === INDEFINITE) {
    checkDepth(depth)
    let end = 2
    while (bytes.readUInt16BE(end) !== 0) end += readValue(bytes.subarray(end), depth + 1).encoded.length
    return { tag, content: bytes.subarray(2, end), encoded: bytes.subarray(0, end + 2) }
  }
  const lengthBytes = first < 0x80 ? 0 : first - 0x80
  const start = 2 + lengthBytes
  const end = start + (first < 0x80 ? first : bytes.readUIntBE(2, lengthBytes))
  if (end > bytes.length) throw new RangeError('an ASN.1 value is longer than the value that contains it')
  return { tag, content: bytes.subarray(start, end), encoded: bytes.subarray(0, end) }
}

function checkDepth(depth: number): void {
  if (depth > MAX_DEPTH) throw new RangeError(`ASN.1 values are nested more than ${MAX_DEPTH} deep`)
}

function present(value: DerValue | undefined): DerValue {
  if (value === undefined) throw new RangeError('an ASN.1 value lacks a field')
  return value
}

/**
 * Returns the values that an ASN.1 sequence, set or explicitly tagged field contains. Throws a RangeError if `value` is
 * missing or malformed.
 */
export const fieldsOf = (value: DerValue | undefined): DerValue[] => readValues(present(value).content)

/**
 * Returns the bytes of an ASN.1 octet string. If the string is encoded in several pieces, the pieces are joined. Throws
 * a RangeError if the string is malformed.
 */
export function octetsOf(value: DerValue | undefined, depth = 0): Buffer {
  const { tag, content } = present(value)
  if ((tag & CONSTRUCTED) === 0) return content
  checkDepth(depth)
  return Buffer.concat(readValues(content).map((piece) => octetsOf(piece, depth + 1)))
}

/**
 * Decodes an ASN.1 integer, which must be non-negative. Throws a RangeError if the value is missing, empty or longer
 * than six bytes.
 */
export function integerOf(value: DerValue | undefined): number {
  const { content } = present(value)
  return content.readUIntBE(0, content.length)
}

/** Encodes an ASN.1 value in DER from its tag and the parts of its content. The content must be smaller than 64 KiB. */
export function der(tag: number, ...parts: readonly Uint8Array[]): Buffer {
  const content = Buffer.concat(parts)
  const { length } = content
  const size = length < 0x80 ? [length] : length < 0x100 ? [0x81, length] : [0x82, length >> 8, length & 0xff]
  return Buffer.concat([Buffer.of(tag, ...size), content])
}

/**
 * Returns the dotted form of an object identifier, such as `2.5.4.3`. Throws a RangeError if the identifier is missing
 * or longer than `MAX_OID_BYTES`.
 */
export function oidOf(value: DerValue | undefined): string {
  const { content } = present(value)
  if (content.length > MAX_OID_BYTES) throw new RangeError('an object identifier is too long')
  const arcs: bigint[] = []
  let arc = 0n
  for (const byte of content) {
    arc = (arc << 7n) | BigInt(byte & 0x7f)
    if (byte >= 0x80) continue
    arcs.push(arc)
    arc = 0n
  }
  const [both = 0n, ...rest] = arcs
  const first = both < 80n ? both / 40n : 2n
  return [first, both - 40n * first, ...rest].join('.')
}

/** Encodes an object identifier from its dotted form. */
export function oid(text: string): Buffer {
  const [first = 0, second = 0, ...rest] = text.split('.').map(Number)
  const base128 = (arc: number, more = 0): number[] => [
    ...(arc < 0x80 ? [] : base128(arc >> 7, 0x80)),
    (arc & 0x7f) | more,
  ]
  return der(TAG.OID, Buffer.from([40 * first + second, ...rest].flatMap((arc) => base128(arc))))
}
