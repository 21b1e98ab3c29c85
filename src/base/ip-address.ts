/**
 * Parses an IP address into its four or sixteen bytes. Returns the bytes of 0.0.0.0 if `host` is not an IP address. As
 * in Java, an IPv4-mapped IPv6 address gives four bytes.
 */
export function addressBytes(host: string): Buffer {
  return ipv4Bytes(host) ?? ipv6Bytes(host) ?? Buffer.alloc(4)
}

/** Formats an address like Java's getHostAddress, which does not shorten IPv6 addresses. */
export function addressText(address: Buffer): string {
  if (address.length === 4) return [...address].join('.')
  return Array.from({ length: address.length >> 1 }, (_, i) => address.readUInt16BE(2 * i).toString(16)).join(':')
}

/** Returns the canonical form of an IPv6 address; other text is returned unchanged. */
export function canonicalAddress(host: string): string {
  const bytes = host.includes(':') ? ipv6Bytes(host) : undefined
  return bytes ? addressText(bytes) : host
}

/** Parses an IPv4 address into its bytes, or returns undefined if the text is not such an address. */
export function ipv4Bytes(host: string): Buffer | undefined {
  const octets = /^(\d{1,3})\.(\d{1,3})\.(\d{1,3})\.(\d{1,3})$/.exec(host)?.slice(1).map(Number)
  return octets?.every((octet) => octet <= 255) ? Buffer.from(octets) : undefined
}

const GROUPS = 8
const MAPPED_PREFIX = '00000000000000000000ffff'

/**
 * Parses an IPv6 address into its bytes, or returns undefined if the text is not such an address. As in Java, an
 * IPv4-mapped address gives four bytes.
 */
export function ipv6Bytes(host: string): Buffer | undefined {
  const [address = ''] = host.split('%')
  const [front, back, ...more] = address
    .replace(/(?<=:)[\d.]+$/, asGroups)
    .split('::')
    .map(groupsOf)
  if (front === undefined || more.length > 0) return undefined
  const missing = GROUPS - front.length - (back?.length ?? 0)
  if (back === undefined ? missing !== 0 : missing < 1) return undefined
  const groups = [...front, ...Array<string>(missing).fill('0'), ...(back ?? [])]
  if (!groups.every((group) => /^[\da-f]{1,4}$/i.test(group))) return undefined
  const bytes = Buffer.from(groups.map((group) => group.padStart(4, '0')).join(''), 'hex')
  return bytes.toString('hex', 0, 12) === MAPPED_PREFIX ? bytes.subarray(12) : bytes
}

const groupsOf = (text: string): string[] => (text === '' ? [] : text.split(':'))

/** Rewrites an IPv4 address in IPv6 notation: `192.168.0.1` becomes `c0a8:0001`. Other text is returned unchanged. */
function asGroups(text: string): string {
  const bytes = ipv4Bytes(text)
  return bytes ? `${bytes.toString('hex', 0, 2)}:${bytes.toString('hex', 2)}` : text
}
