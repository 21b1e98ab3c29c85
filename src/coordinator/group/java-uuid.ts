import type { Random } from '../../base/random.ts'

/**
 * Returns a random UUID in Java's format, which is lower-case hex with dashes. Such a UUID is the last part of a member
 * id.
 */
export function javaUuid(random: Random): string {
  const bytes = random.bytes(16)
  bytes[6] = (bytes[6]! & 0x0f) | 0x40
  bytes[8] = (bytes[8]! & 0x3f) | 0x80
  return bytes.toString('hex').replace(/^(.{8})(.{4})(.{4})(.{4})(.{12})$/, '$1-$2-$3-$4-$5')
}
