import { loopbackHost } from '../base/loopback.ts'
import type { HostPort } from '../base/network.ts'
import { formatHostPort } from '../net/listener.ts'

export interface HttpAddress extends HostPort {
  readonly isHttps?: boolean
}

export const httpUrl = (address: HttpAddress): string =>
  `${address.isHttps ? 'https' : 'http'}://${formatHostPort(address)}`

/**
 * Parses `host:port` or a port alone, optionally preceded by `http://` or `https://`. Without a host, the loopback
 * address is used. Returns undefined for any other text.
 */
export function parseHttpAddress(text: string): HttpAddress | undefined {
  const match = /^(?:https?:\/\/)?(?:(?:\[([^\]]+)\]|([^:[\]/]+)):)?(\d{1,5})\/?$/.exec(text.trim())
  const port = Number(match?.[3])
  if (!match || port > 65_535) return undefined
  return { host: match[1] ?? match[2] ?? loopbackHost(), port, ...(/^\s*https:\//.test(text) && { isHttps: true }) }
}
