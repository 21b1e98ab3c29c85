import { canonicalAddress } from '../base/ip-address.ts'
import { type NetConfig, parseOverrides } from './config.ts'

/** How many connections a server takes, in all and from one address. */
export interface ConnectionLimits {
  readonly total: number
  ofAddress(host: string): number
}

/** Of several configurations, the one with the highest limit counts. */
export function connectionLimits(...configs: readonly NetConfig[]): ConnectionLimits {
  const limits = configs.map(limitOfAddress)
  return {
    total: Math.max(...configs.map((config) => config['max.connections'])),
    ofAddress: (host) => Math.max(...limits.map((limitOf) => limitOf(host))),
  }
}

function limitOfAddress(config: NetConfig): ConnectionLimits['ofAddress'] {
  const given = parseOverrides(config['max.connections.per.ip.overrides']) ?? []
  const overrides = new Map([...given].map(([address, count]) => [canonicalAddress(address), count]))
  const usual = config['max.connections.per.ip']
  return (host) => (overrides.size === 0 ? usual : (overrides.get(canonicalAddress(host)) ?? usual))
}
