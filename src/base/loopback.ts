import { networkInterfaces } from 'node:os'

/** Returns this machine's IP addresses, or none if a sandbox hides them, as systemd's RestrictAddressFamilies can. */
export function ownAddresses(): string[] {
  try {
    return Object.values(networkInterfaces()).flatMap((entries = []) => entries.map(({ address }) => address))
  } catch {
    return []
  }
}

/** Returns 127.0.0.1, or ::1 on a machine that has only that loopback address. */
export function loopbackHost(): string {
  const addresses = ownAddresses()
  return addresses.includes('::1') && !addresses.includes('127.0.0.1') ? '::1' : '127.0.0.1'
}

/** Returns whether a host is a loopback address or name. An IPv6 address may be in brackets. */
export const isLoopback = (host: string): boolean => /^(127(\.\d+){3}|\[?::1\]?|localhost)$/i.test(host)
