// This file converts the parsed content of a Docker Compose file, so that its Kafka services run Odradek.
import { groupBy } from '../../../base/group-by.ts'
import { formQuorum, hasSecurity } from './quorum.ts'
import { leaveRedpanda, REDPANDA_REMARK } from './redpanda.ts'
import { followSuccessors, removeUnusedVolumes } from './references.ts'
import { hasBitnamiImage, hasKafkaImage, isRedpanda, otherProgramOf, type Role, roleOf } from './roles.ts'
import { Service } from './service.ts'
import { type Part, reasonToKeep, TakeOver } from './take-over.ts'
import { allText, isEqual, isMapping, listOf, type Mapping, textOf, type Value } from './values.ts'

const isOfZooKeeper = (key: string): boolean => key.startsWith('zookeeper.')
/** The group is given by name, since YAML 1.1 reads `1001:0` as a number in base 60. */
const BITNAMI_USER = '1001:root'
const ZOOKEEPER_FLAG = /--zookeeper[= ]+[\w.,:/-]+/g
const USES_ZOOKEEPER = /--zookeeper|zk-ready|zookeeper-shell|:2181\b| 2181\b/

/**
 * Converts a parsed Docker Compose file in place, and collects messages that tell the user what was changed and what
 * was left unchanged.
 */
export class Conversion {
  readonly changed: string[] = []
  readonly left: string[] = []
  readonly #file: Mapping
  readonly #image: string
  readonly #roles: ReadonlyMap<Service, Role>
  /**
   * Maps each service that is removed from the Compose file to the broker service that replaces it. The value is
   * undefined if there is no replacement, as for ZooKeeper.
   */
  readonly #successors = new Map<string, string | undefined>()

  constructor(file: Value, image: string) {
    this.#file = isMapping(file) ? file : {}
    this.#image = image
    const { services } = this.#file
    const all = Object.entries(isMapping(services) ? services : {}).flatMap(([name, definition]) =>
      isMapping(definition) ? new Service(name, definition) : [],
    )
    this.#roles = new Map(all.map((service) => [service, roleOf(service)]))
  }

  get hasBroker(): boolean {
    return this.#having('broker').length > 0
  }

  run(): void {
    for (const broker of this.#having('broker').filter(isRedpanda)) {
      this.changed.push(`${broker.name}: ${leaveRedpanda(broker)}`)
      this.left.push(`${broker.name}: ${REDPANDA_REMARK}`)
    }
    const clusters = [...groupBy(this.#having('broker'), clusterKeyOf).values()]
    for (const service of this.#having('broker', 'tools').filter(hasBitnamiImage)) this.#keepBitnamiUser(service)
    for (const service of this.#having('broker', 'tools')) this.#replaceImage(service)
    for (const brokers of clusters) this.#leaveZooKeeper(brokers)
    if (clusters.length === 1) for (const service of this.#having('tools')) this.#askBroker(service, clusters[0]![0]!)
    this.#takeOver(clusters.map((nodes) => nodes.filter((node) => node.setting('process.roles') !== 'controller')))
    this.#removeZooKeepers()
    this.#mendReferences()
    for (const service of this.#kept()) this.left.push(...remarksOn(service, this.#roles.get(service)!))
  }

  #having(...roles: Role[]): Service[] {
    return [...this.#roles].filter(([, role]) => roles.includes(role)).map(([service]) => service)
  }

  #kept(): Service[] {
    return [...this.#roles.keys()].filter(({ name }) => !this.#successors.has(name))
  }

  #keepBitnamiUser({ name, definition }: Service): void {
    if (definition.user !== undefined || listOf(definition.volumes).length === 0) return
    definition.user = BITNAMI_USER
    this.changed.push(`${name}: it keeps Bitnami's user ${BITNAMI_USER}, which owns the files in its volumes`)
  }

  #replaceImage({ name, definition }: Service): void {
    if (definition.image === this.#image) return
    this.changed.push(`${name}: the image is ${this.#image} instead of ${textOf(definition.image)}`)
    definition.image = this.#image
  }

  #leaveZooKeeper(brokers: readonly Service[]): void {
    if (!brokers.every(usesZooKeeper)) return
    const names = brokers.map(({ name }) => name).join(', ')
    for (const broker of brokers) {
      broker.unset(isOfZooKeeper)
      if (USES_ZOOKEEPER.test(allText(broker.definition.healthcheck))) {
        delete broker.definition.healthcheck
        this.changed.push(`${broker.name}: the health check of the image replaces a check that asked ZooKeeper`)
      }
    }
    if (brokers.length > 1) formQuorum(brokers)
    if (brokers.length > 1 && brokers.some(hasSecurity))
      this.left.push(
        `${names}: the new listener CONTROLLER has neither TLS nor a login, so secure it or keep its port private. ` +
          'An authorizer sees the nodes on that listener as User:ANONYMOUS',
      )
    this.changed.push(`${names}: ${brokers.length > 1 ? 'they form one KRaft cluster' : 'it runs'} without ZooKeeper`)
    if (
      brokers.some(({ definition }) =>
        listOf(definition.volumes).some((volume) => /kafka(\/|:|$)/.test(allText(volume))),
      )
    )
      this.left.push(`${names}: data that a ZooKeeper cluster has written cannot be opened; start with empty volumes`)
  }

  /**
   * Rewrites a service's commands to use --bootstrap-server instead of --zookeeper, which kafka-topics and
   * kafka-configs no longer accept. This works only if `broker` advertises an address that other containers can reach.
   */
  #askBroker({ name, definition }: Service, broker: Service): void {
    const advertised = (broker.setting('advertised.listeners') ?? '')
      .split(',')
      .map((entry) => entry.trim().split('://')[1])
    const address = advertised.find((entry) => broker.hostNames.some((host) => entry?.startsWith(`${host}:`)))
    if (address === undefined) return
    const replaced = (value: Value): Value =>
      Array.isArray(value)
        ? value.map(replaced)
        : textOf(value).replace(ZOOKEEPER_FLAG, () => `--bootstrap-server ${address}`)
    for (const key of ['entrypoint', 'command']) {
      const value = definition[key]
      if (value === undefined || isEqual(value, replaced(value))) continue
      definition[key] = replaced(value)
      this.changed.push(`${name}: its ${key} has --bootstrap-server ${address} instead of --zookeeper`)
    }
  }

  /**
   * Replaces the schema registry and web UI services of a Docker Compose file with the registry and web console that
   * are built into Odradek's brokers.
   */
  #takeOver(clusters: readonly (readonly Service[])[]): void {
    const serving = clusters.filter((brokers) => brokers.length > 0)
    const takeOvers = new Map(serving.map((brokers) => [brokers, new TakeOver(brokers)]))
    // A schema registry and a web UI may want the same port in the broker's container. The registry chooses first,
    // because clients are configured with its port.
    for (const part of ['registry', 'ui'] satisfies Part[]) {
      for (const service of this.#having(part)) {
        const named = serving.filter(
          (brokers) => serving.length === 1 || brokers.some((broker) => service.mentions(broker)),
        )
        const reason =
          named.length === 1 ? reasonToKeep(service, part, named[0]!) : 'it does not belong to exactly one cluster'
        if (reason !== undefined) {
          this.left.push(`${service.name}: ${reason}`)
          continue
        }
        this.changed.push(`${service.name}: ${takeOvers.get(named[0]!)!.take(service, part)}`)
        this.#successors.set(service.name, named[0]![0]!.name)
      }
    }
  }

  /** Removes the ZooKeeper services, unless a program that is unrelated to Kafka uses them. */
  #removeZooKeepers(): void {
    const others = this.#having('other').filter((service) => otherProgramOf(service) === undefined)
    const zooKeepers = this.#having('zookeeper')
    const user = others.find((service) => zooKeepers.some((zooKeeper) => service.mentions(zooKeeper)))
    for (const { name } of zooKeepers) {
      if (user !== undefined) {
        this.left.push(`${name}: ${user.name} refers to ZooKeeper, although Kafka no longer uses it`)
        continue
      }
      this.changed.push(`${name}: removed`)
      this.#successors.set(name, undefined)
    }
  }

  #mendReferences(): void {
    const removed = [...this.#roles.keys()].filter(({ name }) => this.#successors.has(name))
    const brokers = new Set(this.#having('broker').map(({ name }) => name))
    for (const { name } of removed) delete (this.#file.services as Mapping)[name]
    for (const service of this.#kept()) followSuccessors(service, this.#successors, brokers)
    removeUnusedVolumes(this.#file, removed, this.#kept())
    // Top-level blocks named x-NAME hold settings that services share through YAML anchors. These blocks are converted
    // in the same way as the services, so that the anchors can be kept.
    for (const [name, block] of Object.entries(this.#file)) {
      if (!name.startsWith('x-') || block === '') continue
      const [asService, asVariables] = [
        new Service(name, isMapping(block) ? block : {}),
        new Service(name, { environment: block }),
      ]
      if (hasKafkaImage(asService)) asService.definition.image = this.#image
      followSuccessors(asService, this.#successors, brokers)
      asService.unset(isOfZooKeeper)
      asVariables.unset(isOfZooKeeper)
      this.#file[name] = asVariables.definition.environment ?? {}
    }
  }
}

const usesZooKeeper = (broker: Service): boolean =>
  broker.setting('zookeeper.connect') !== undefined && !broker.setting('process.roles')

/**
 * Returns a key that is the same for all brokers of one cluster: their list of ZooKeeper servers or controllers. If
 * that list is empty or starts with localhost, the broker is a cluster of its own.
 */
function clusterKeyOf(broker: Service): string {
  const key = usesZooKeeper(broker) ? 'zookeeper.connect' : 'controller.quorum.voters'
  const servers = broker.setting(key) ?? broker.setting('controller.quorum.bootstrap.servers') ?? ''
  if (servers === '' || /^(\d+@)?(localhost|127\.0\.0\.1):/.test(servers)) return broker.name
  return servers
    .replaceAll(':2181', '')
    .split(/[\s,]+/)
    .filter(Boolean)
    .sort()
    .join()
}

/** Returns the remarks to show the user about a service that remains in the converted file. */
function remarksOn(service: Service, role: Role): string[] {
  const remarks: string[] = []
  const program = otherProgramOf(service)
  if (program !== undefined) remarks.push(`Odradek does not include ${program}, so this service stays`)
  if (role === 'other' && program === undefined && hasKafkaImage(service)) remarks.push('it is built from a Dockerfile')
  if (role === 'broker' && service.definition.env_file !== undefined)
    remarks.push('the variables in its env_file were not read')
  if ((role === 'broker' || role === 'tools') && USES_ZOOKEEPER.test(service.command))
    remarks.push('its command uses ZooKeeper; let it use --bootstrap-server instead')
  return remarks.map((remark) => `${service.name}: ${remark}`)
}
