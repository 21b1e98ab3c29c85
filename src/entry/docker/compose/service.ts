import { keyOfVariable } from '../../../node/config/config-sources.ts'
import { allText, isMapping, listOf, type Mapping, setUnlessEmpty, textOf } from './values.ts'

/** A service in a Docker Compose file. The methods of this class modify the service's definition in place. */
export class Service {
  readonly name: string
  readonly definition: Mapping

  constructor(name: string, definition: Mapping) {
    this.name = name
    this.definition = definition
  }

  /** The service's entrypoint and command, joined into one string. It is empty if the service overrides neither. */
  get command(): string {
    return allText([this.definition.entrypoint ?? '', this.definition.command ?? '']).trim()
  }

  /** The names under which other containers reach the service. */
  get hostNames(): string[] {
    const { hostname, container_name: container, networks } = this.definition
    const aliases = Object.values(isMapping(networks) ? networks : {}).flatMap((network) =>
      isMapping(network) ? listOf(network.aliases) : [],
    )
    return [...new Set([this.name, hostname, container, ...aliases].map(textOf).filter(Boolean))]
  }

  /**
   * The service's environment variables, by name. In the compose file they are either a map or a list of NAME=value.
   */
  get variables(): Map<string, string> {
    const { environment } = this.definition
    if (isMapping(environment))
      return new Map(Object.entries(environment).map(([name, value]) => [name, textOf(value)]))
    return new Map(listOf(environment).map((entry) => splitEntry(textOf(entry))))
  }

  /**
   * Returns the value that the service's environment gives to a broker configuration key. All spellings of the key as
   * an environment variable are recognized.
   */
  setting(key: string): string | undefined {
    return [...this.variables].findLast(([name]) => keyOfVariable(name) === key)?.[1]
  }

  /**
   * Sets a broker configuration key through an environment variable. A new variable gets the prefix KAFKA_CFG_ of the
   * Bitnami images if the service already uses that prefix, and KAFKA_ otherwise.
   */
  set(key: string, value: string): void {
    const names = [...this.variables.keys()]
    const prefix = names.some((name) => name.startsWith('KAFKA_CFG_')) ? 'KAFKA_CFG_' : 'KAFKA_'
    const name =
      names.findLast((name) => keyOfVariable(name) === key) ?? prefix + key.toUpperCase().replaceAll('.', '_')
    const { environment } = this.definition
    if (!Array.isArray(environment)) {
      this.definition.environment = { ...(isMapping(environment) && environment), [name]: value }
      return
    }
    const index = environment.findLastIndex((entry) => splitEntry(textOf(entry))[0] === name)
    environment[index < 0 ? environment.length : index] = `${name}=${value}`
  }

  /**
   * Removes unwanted broker settings from the service's environment. `isUnwanted` is given the config key, such as
   * `log.dirs` for the variable KAFKA_LOG_DIRS.
   */
  unset(isUnwanted: (key: string) => boolean): void {
    const isKept = (name: string) => !isUnwanted(keyOfVariable(name) ?? '')
    const { environment } = this.definition
    if ([...this.variables.keys()].every(isKept)) return
    const kept = isMapping(environment)
      ? Object.fromEntries(Object.entries(environment).filter(([name]) => isKept(name)))
      : listOf(environment).filter((entry) => isKept(splitEntry(textOf(entry))[0]))
    setUnlessEmpty(this.definition, 'environment', kept)
  }

  /** Returns whether this service's environment variables or command contain a host name of the `other` service. */
  mentions(other: Service): boolean {
    const words = new Set(`${[...this.variables.values()].join(' ')} ${this.command}`.split(/:-|[^\w.-]/))
    return other.hostNames.some((name) => words.has(name))
  }
}

function splitEntry(entry: string): [name: string, value: string] {
  const [name = '', ...rest] = entry.split('=')
  return [name.trim(), rest.join('=')]
}
