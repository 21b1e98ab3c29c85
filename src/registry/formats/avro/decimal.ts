import { digitCount, scaled, wholeOf } from '../../../base/json/numbers.ts'
import type { Json } from '../json.ts'
import type { AvroType } from './types.ts'

/**
 * A decimal whose precision exceeds this limit is treated as plain bytes, since printing a BigInt takes quadratic time.
 */
export const MAX_PRECISION = 1000
export const MAX_DECIMAL_BYTES = 416

export interface Decimal {
  readonly precision: number
  readonly scale: number
}

/**
 * Returns a decimal type's precision and scale. Returns undefined if the type is not a decimal, or if its precision or
 * scale is invalid. The Avro specification says to treat an invalid decimal as its underlying type.
 */
export function decimalOf(type: AvroType): Decimal | undefined {
  if ((type.kind !== 'bytes' && type.kind !== 'fixed') || type.properties.logicalType !== 'decimal') return undefined
  const [precision, scale] = [wholeOf(type.properties.precision), wholeOf(type.properties.scale ?? 0)]
  const within = (json: Json | undefined, least: number, most: number): json is number =>
    typeof json === 'number' && json >= least && json <= most
  return within(precision, 1, MAX_PRECISION) && within(scale, 0, precision) ? { precision, scale } : undefined
}

/** Each value of this type has a scale of its own. */
export const isBigDecimal = (type: AvroType): boolean =>
  type.kind === 'bytes' && type.properties.logicalType === 'big-decimal'

/** Returns the unscaled bytes and the scale of a number as Java's BigDecimal has them, or undefined for other text. */
export function bigDecimalOf(text: string): { unscaled: Buffer; scale: number } | undefined {
  const [, fraction = '', exponent = '0'] = /^-?\d+(?:\.(\d+))?(?:e([+-]?\d+))?$/i.exec(text) ?? []
  const scale = fraction.length - Number(exponent)
  const unscaled = Math.abs(scale) > MAX_PRECISION ? undefined : decimalBytes(text, { precision: MAX_PRECISION, scale })
  return unscaled && { unscaled, scale }
}

export function decimalText(bytes: Buffer, { scale }: Pick<Decimal, 'scale'>): string {
  const unscaled = BigInt.asIntN(bytes.length * 8, BigInt(`0x0${bytes.toString('hex')}`))
  const digits = String(unscaled < 0n ? -unscaled : unscaled).padStart(scale + 1, '0')
  const point = digits.length - scale
  return `${unscaled < 0n ? '-' : ''}${digits.slice(0, point)}${scale > 0 ? '.' : ''}${digits.slice(point)}`
}

/**
 * Encodes a decimal number as Avro does, in two's complement. The result has `size` bytes, or as few bytes as possible
 * if `size` is omitted. Returns undefined if the number does not fit.
 */
export function decimalBytes(text: string, { precision, scale }: Decimal, size?: number): Buffer | undefined {
  if (!/^-?\d{1,1000}(?:\.\d{1,1000})?(?:[eE][+-]?\d{1,4})?$/.test(text)) return undefined
  const { digits, exponent } = scaled(text)
  const zeros = digits === 0n ? 0 : exponent + scale
  if (zeros < 0 || digitCount(digits) + zeros > precision) return undefined
  const unscaled = digits * 10n ** BigInt(zeros)
  const fewest =
    unscaled === 0n || unscaled === -1n ? 1 : ((unscaled < 0n ? ~unscaled : unscaled).toString(2).length >> 3) + 1
  const length = size ?? fewest
  if (length < fewest || length > MAX_DECIMAL_BYTES) return undefined
  return Buffer.from(
    BigInt.asUintN(length * 8, unscaled)
      .toString(16)
      .padStart(length * 2, '0'),
    'hex',
  )
}
