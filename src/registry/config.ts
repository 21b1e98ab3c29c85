// Defines the schema registry's configuration keys. If the registry is disabled, this is the only file of the registry
// that a node loads.
import { boolean, type ConfigOf, configTable, enumeration, list, long, password, string } from '../base/config.ts'
import { isLoopback } from '../base/loopback.ts'
import { parseHttpAddress } from '../http/address.ts'
import type { Login } from '../http/guards.ts'

export const DEFAULT_REGISTRY_PORT = 8081
export const SCHEMAS_TOPIC = '_schemas'

export const COMPATIBILITY_LEVELS = [
  'NONE',
  'BACKWARD',
  'BACKWARD_TRANSITIVE',
  'FORWARD',
  'FORWARD_TRANSITIVE',
  'FULL',
  'FULL_TRANSITIVE',
] as const
export type CompatibilityLevel = (typeof COMPATIBILITY_LEVELS)[number]

export const registryConfig = configTable({
  'odradek.schema.registry.listener': string({
    default: null,
    doc: 'Address of the schema registry: host:port, or a port on 127.0.0.1. With https://host:port it uses TLS. Off unless set.',
    validate: (text) => (parseHttpAddress(text) ? undefined : 'expected host:port, or a port on 127.0.0.1'),
  }),
  'odradek.schema.registry.users': password({
    default: null,
    doc: 'Logins that the schema registry asks for, as user:password, separated by commas.',
    validate: (text) => (parseLogins(text) ? undefined : 'expected user:password, separated by commas'),
  }),
  'odradek.schema.registry.unprotected': boolean({
    default: false,
    doc: 'Whether other machines may reach the schema registry without a login or without TLS.',
  }),
  'odradek.schema.registry.compatibility': enumeration({
    default: 'BACKWARD',
    values: COMPATIBILITY_LEVELS,
    doc: 'Compatibility level of the schema registry until PUT /config sets another level.',
  }),
  'odradek.schema.registry.max.bytes': long({
    default: 64 * 1024 * 1024,
    min: 0,
    doc: 'Memory that all schemas and configs of the schema registry may take together. Above it, the registry refuses new schemas. Unless it is set, it is at most a quarter of the heap.',
  }),
  'odradek.schema.registry.validated.topics': list({
    default: [],
    doc: 'Topics that refuse a record whose value does not fit a schema of the subject TOPIC-value. A name may end with *.',
  }),
})
export type RegistryConfig = ConfigOf<typeof registryConfig>

/** Parses a comma-separated list of `user:password` entries. Returns undefined if an entry lacks either part. */
export function parseLogins(text: string): Login[] | undefined {
  const entries = text.split(',').map((entry) => /^([^:]+):(.+)$/.exec(entry.trim()))
  return entries.includes(null) ? undefined : entries.map((entry) => ({ user: entry![1]!, password: entry![2]! }))
}

/** Validates the schema registry's settings. Returns an error message if they are inconsistent or unsafe. */
export function problemOfRegistry(config: RegistryConfig): string | undefined {
  const at = parseHttpAddress(config['odradek.schema.registry.listener'] ?? '')
  if (at === undefined && config['odradek.schema.registry.validated.topics'].length > 0)
    return 'odradek.schema.registry.validated.topics needs a schema registry: set odradek.schema.registry.listener'
  if (at === undefined || isLoopback(at.host) || config['odradek.schema.registry.unprotected']) return undefined
  const missing = [
    ...(config['odradek.schema.registry.users'] === null ? ['set odradek.schema.registry.users'] : []),
    ...(at.isHttps ? [] : ['begin its address with https://']),
  ]
  if (missing.length === 0) return undefined
  return `other machines reach the schema registry at ${at.host}: ${missing.join(' and ')}, or set odradek.schema.registry.unprotected=true`
}
