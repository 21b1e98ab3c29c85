import { readFileSync } from 'node:fs'
import { BlockList, isIPv4 } from 'node:net'
import { networkInterfaces } from 'node:os'

/**
 * Returns whether an IPv4 address belongs to another container on the same network. Returns false for clients that
 * connect through a published port. They appear to come from the gateway or from outside the network. In a rootless
 * container, they appear to come from the container itself.
 */
export function isSibling(host: string): boolean {
  if (!isIPv4(host)) return false
  const networks = new BlockList()
  for (const entry of Object.values(networkInterfaces()).flat()) {
    if (entry?.family !== 'IPv4' || entry.internal || entry.cidr === null) continue
    if (entry.address === host) return false
    networks.addSubnet(entry.address, Number(entry.cidr.split('/')[1]))
  }
  return networks.check(host) && !gateways().includes(host)
}

/**
 * Returns the addresses of this container's gateways. They are in the third column of /proc/net/route, as little-endian
 * hexadecimal numbers.
 */
function gateways(): string[] {
  const rows = readFileSync('/proc/net/route', 'latin1').trim().split('\n').slice(1)
  return rows.map((row) => Buffer.from(row.split('\t')[2]!, 'hex').reverse().join('.'))
}
