// The part of DER (X.690) that names and certificates need. Only certificates that OpenSSL has parsed are read here.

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
  /** Add the number of the field. */
  IMPLICIT: 0x80,
  EXPLICIT: 0xa0,
} as const

export interface DerValue {
  readonly tag: number
  readonly content: Buffer
  /** Tag, length and content. */
  readonly encoded: Buffer
}

/** Splits bytes into the values that follow each other in them. @throws RangeError */
export function readValues(bytes: Buffer): DerValue[] {
  const values: DerValue[] = []
  for (let at = 0; at < bytes.length; ) {
    const first = bytes.readUInt8(at + 1)
    const lengthBytes = first < 0x80 ? 0 : first - 0x80
    const start = at + 2 + lengthBytes
    const end = start + (first < 0x80 ? first : bytes.readUIntBE(at + 2, lengthBytes))
    if (end > bytes.length) throw new RangeError('a DER value is longer than the value that contains it')
    values.push({ tag: bytes[at]!, content: bytes.subarray(start, end), encoded: bytes.subarray(at, end) })
    at = end
  }
  return values
}

/** Encodes a value of less than 64 KiB. */
export function der(tag: number, ...parts: readonly Uint8Array[]): Buffer {
  const content = Buffer.concat(parts)
  const { length } = content
  const size = length < 0x80 ? [length] : length < 0x100 ? [0x81, length] : [0x82, length >> 8, length & 0xff]
  return Buffer.concat([Buffer.of(tag, ...size), content])
}

/** Returns the dotted form of an object identifier. */
export function oidText(content: Buffer): string {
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
