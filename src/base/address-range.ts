import { ipv4Bytes, ipv6Bytes } from './ip-address.ts'

/** An IP address range (CIDR). */
export interface AddressRange {
  /** The bytes of the IP address: four for IPv4, or sixteen for IPv6. */
  readonly address: Buffer
  readonly prefixLength: number
}

/**
 * Parses CIDR notation such as 10.0.0.0/8, or returns undefined if the text is invalid. The host bits of the address
 * need not be zero.
 */
export function parseAddressRange(text: string): AddressRange | undefined {
  const [, host = '', length] = /^([^/]+)\/(\d{1,3})$/.exec(text) ?? []
  const address = host.includes(':') ? ipv6Bytes(host) : ipv4Bytes(host)
  const prefixLength = Number(length)
  return address && prefixLength <= address.length * 8 ? { address, prefixLength } : undefined
}

/** Returns whether an address is in the range. An IPv4 address is never in an IPv6 range, and vice versa. */
export function isInRange(bytes: Buffer, { address, prefixLength }: AddressRange): boolean {
  if (bytes.length !== address.length) return false
  const whole = prefixLength >> 3
  if (bytes.compare(address, 0, whole, 0, whole) !== 0) return false
  const bits = prefixLength & 7
  return bits === 0 || (bytes[whole]! ^ address[whole]!) >> (8 - bits) === 0
}
