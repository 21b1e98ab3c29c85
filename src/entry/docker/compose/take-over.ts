// Replaces the schema registry and web UI services of a compose file by the registry and console that are built into
// the brokers. The built-in versions are reachable under the host names and ports of the replaced services.
import { freePort, isOpen } from './quorum.ts'
import { defaultUiPort } from './roles.ts'
import type { Service } from './service.ts'
import { isMapping, listOf, type Mapping, namesIn, textOf, type Value } from './values.ts'

export type Part = 'registry' | 'ui'

const PARTS = {
  registry: { flag: '--schema-registry', key: 'odradek.schema.registry.listener' },
  ui: { flag: '--console', key: 'odradek.console.listener' },
} as const

/**
 * The expression that is written into the compose file as the console password. Docker Compose expands the expression
 * to the value of ODRADEK_CONSOLE_PASSWORD, or to `odradek` if that variable is not set.
 */
// biome-ignore lint/suspicious/noTemplateCurlyInString: the variable is one of Compose
const CONSOLE_PASSWORD = '${ODRADEK_CONSOLE_PASSWORD:-odradek}'
/** Matches the container port, which is at the end of an entry in a service's `ports` list. */
const TARGET = /(?:\$\{[^}]*\}|\d+)(?=(?:\/tcp)?$)/
/**
 * Matches the environment variables that turn on a login or read-only mode in the web UIs Kafka UI, CMAK, Conduktor and
 * Control Center.
 */
const UI_RESTRICTION = /^AUTH_TYPE$|_READONLY$|_AUTH_ENABLED$|^CDK_ADMIN_PASSWORD$|_REST_AUTHENTICATION_METHOD$/

/**
 * Returns the reason why a schema registry or web UI service must stay in the compose file. Returns undefined if the
 * brokers can replace the service.
 */
export function reasonToKeep(service: Service, part: Part, brokers: readonly Service[]): string | undefined {
  if (service.definition.profiles !== undefined) return 'it runs only with a profile'
  if (part === 'ui') {
    const isRestricted = [...service.variables].some(
      ([name, value]) => UI_RESTRICTION.test(name) && !/^(false|disabled|none)?$/i.test(value),
    )
    return isRestricted ? 'it has a login or is read-only, which you must set up yourself for --console' : undefined
  }
  // Keep the user's schema registry service if the brokers use authentication or ACLs. Odradek's built-in registry
  // would then need TLS and authentication too, and this command cannot set those up.
  if (!brokers.every(isOpen))
    return 'the brokers require a login or have ACLs, so --schema-registry needs TLS and a login, which you must set up yourself'
  const isSecured = [...service.variables].some(([name, value]) => /AUTHENTICATION/.test(name) || /^https:/.test(value))
  if (isSecured) return 'it has TLS or a login, which you must set up yourself for --schema-registry'
  const topic = service.variables.get('SCHEMA_REGISTRY_KAFKASTORE_TOPIC') ?? '_schemas'
  return topic === '_schemas' ? undefined : `it keeps its schemas in the topic ${topic}`
}

/**
 * Replaces the schema registry and web UI services of a Compose file with Odradek's built-in registry and web console.
 * The registry and the console run on every broker, so they survive the loss of one broker.
 */
export class TakeOver {
  readonly #brokers: readonly Service[]
  /** The container ports on which the brokers serve the schema registry and the console. */
  readonly #ports = new Map<Part, string>()

  constructor(brokers: readonly Service[]) {
    this.#brokers = brokers
  }

  /**
   * Replaces the Compose service `service` with the brokers' built-in schema registry or web console, as chosen by
   * `part`. The brokers take over the service's host names and published ports. Returns a description of the change for
   * the user.
   */
  take(service: Service, part: Part): string {
    const port = this.#ports.get(part) ?? this.#start(part, portOf(service, part))
    const [first] = this.#brokers as [Service]
    for (const broker of this.#brokers) addHostNames(broker.definition, service)
    const published = listOf(service.definition.ports).filter((entry) => targetOf(entry) === portOf(service, part))
    if (published.length > 0 && first.definition.network_mode === undefined)
      first.definition.ports = [...listOf(first.definition.ports), ...published.map((entry) => withTarget(entry, port))]
    const address = `http://${service.name}:${port}`
    if (part === 'registry') return `removed; the brokers serve the schema registry at ${address}`
    return `removed; the brokers serve the console at ${address}. Log in as any user with the password odradek, or set ODRADEK_CONSOLE_PASSWORD. With SASL, log in as a Kafka user`
  }

  #start(part: Part, wanted: string): string {
    const port = /^\d+$/.test(wanted) ? freePort(Number(wanted), this.#brokers, [...this.#ports.values()]) : wanted
    const { flag, key } = PARTS[part]
    for (const broker of this.#brokers) {
      // Turn on the broker's schema registry or web console by setting its port. If the container runs `odradek start`,
      // pass the port with --schema-registry or --console. For any other command, use an environment variable.
      const { command = 'start', entrypoint } = broker.definition
      const takesFlags = entrypoint === undefined && typeof command === 'string' && /^start\b/.test(command)
      if (takesFlags) broker.definition.command = `${command.replace(new RegExp(` ${flag} \\d+`), '')} ${flag} ${port}`
      else broker.set(key, port)
      if (part === 'ui' && !broker.setting('odradek.console.password'))
        broker.set('odradek.console.password', CONSOLE_PASSWORD)
    }
    this.#ports.set(part, port)
    return port
  }
}

/** Returns the port on which a service listens inside its container. */
function portOf(service: Service, part: Part): string {
  const { variables, definition } = service
  if (part === 'registry')
    return TARGET.exec(variables.get('SCHEMA_REGISTRY_LISTENERS')?.split(',')[0] ?? '')?.[0] ?? '8081'
  const usual = variables.get('SERVER_PORT') ?? defaultUiPort(service)!
  const targets = listOf(definition.ports).map(targetOf)
  return targets.includes(usual) ? usual : targets[0] || usual
}

const targetOf = (entry: Value): string =>
  isMapping(entry) ? textOf(entry.target) : (TARGET.exec(textOf(entry))?.[0] ?? '')

const withTarget = (entry: Value, port: string): Value =>
  isMapping(entry) ? { ...entry, target: port } : textOf(entry).replace(TARGET, () => port)

/** Makes a broker reachable under the host names of `service`, in each Docker network to which that service belongs. */
function addHostNames(broker: Mapping, service: Service): void {
  if (broker.network_mode !== undefined) return
  const namesOf = ({ networks }: Mapping) => (namesIn(networks).length > 0 ? namesIn(networks) : ['default'])
  const networks = isMapping(broker.networks)
    ? broker.networks
    : Object.fromEntries(namesOf(broker).map((name) => [name, '' as Value]))
  for (const name of namesOf(service.definition)) {
    const network = isMapping(networks[name]) ? networks[name] : {}
    networks[name] = { ...network, aliases: [...listOf(network.aliases), ...service.hostNames] }
  }
  broker.networks = networks
}
