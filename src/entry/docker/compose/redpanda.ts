// This file converts the Compose service of a standalone Redpanda broker to Odradek. Redpanda's command-line flags
// become the equivalent environment variables.
import type { Service } from './service.ts'
import { allText } from './values.ts'

const ADDRESS_FLAGS = [
  ['kafka-addr', 'listeners'],
  ['advertise-kafka-addr', 'advertised.listeners'],
] as const

/**
 * Returns whether the service starts a standalone Redpanda broker. A broker with --seeds does not count, because
 * Redpanda clusters are not converted.
 */
export const startsRedpanda = ({ command }: Service): boolean =>
  /\bredpanda start\b/.test(command) && !command.includes('--seeds')

/**
 * Replaces the Redpanda command of a service by the equivalent Odradek command and environment variables. Returns a
 * sentence that describes the change to the user.
 */
export function leaveRedpanda(broker: Service): string {
  const { command, definition } = broker
  const flag = (name: string) => new RegExp(`--${name}[= ]+["']?([^\\s"']+)`).exec(command)?.[1]
  const names = new Set<string>()
  for (const [name, key] of ADDRESS_FLAGS) {
    const addresses = flag(name)?.split(',')
    if (addresses === undefined) continue
    const listeners = addresses.map((address) => (address.includes('://') ? address : `PLAINTEXT://${address}`))
    for (const listener of listeners) names.add(listener.split(':')[0]!.toUpperCase())
    broker.set(key, listeners.join())
  }
  if (names.size > 0) broker.set('listener.security.protocol.map', [...names].map((name) => `${name}:PLAINTEXT`).join())
  // Redpanda always runs a schema registry, so the converted broker gets one too, on the same port.
  const registryPort = /:(\d+)(,|$)/.exec(flag('schema-registry-addr') ?? '')?.[1] ?? '8081'
  definition.command = `start --schema-registry ${registryPort}`
  delete definition.entrypoint
  if (/\brpk\b|:9644\b/.test(allText(definition.healthcheck))) delete definition.healthcheck
  return `variables replace the addresses in Redpanda's flags, and the schema registry has port ${registryPort}`
}

export const REDPANDA_REMARK =
  "Redpanda's other flags, its TLS and SASL, its data, its admin API and its HTTP proxy are not carried over; to keep new data, mount a volume at /var/lib/odradek"
