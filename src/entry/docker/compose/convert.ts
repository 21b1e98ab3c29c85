// This file converts the parsed content of a Docker Compose file, so that its Kafka services run Odradek.

import { COMMAND_VARIABLES } from '../container/variables.ts'
import { clustersOf, servingBrokers } from './clusters.ts'
import { leaveDebezium } from './debezium.ts'
import { stateFactors } from './quorum.ts'
import { isRedpandaCluster, leaveRedpanda, REDPANDA_REMARK } from './redpanda.ts'
import { followSuccessors, removeUnusedVolumes } from './references.ts'
import { namesOf, Report } from './report.ts'
import {
  hasBitnamiImage,
  hasKafkaImage,
  isConfiguredAsBroker,
  isDebezium,
  isRedpanda,
  otherProgramOf,
  type Role,
  roleOf,
} from './roles.ts'
import { Service } from './service.ts'
import { refusalOf } from './start-check.ts'
import { awaitOnlyStart, startedBefore } from './start-order.ts'
import { type Part, TakeOver } from './take-over.ts'
import { allText, isMapping, listOf, type Mapping, textOf, type Value } from './values.ts'
import {
  askBroker,
  blockUnknownMembers,
  isOfZooKeeper,
  leaveZooKeeper,
  needOf,
  USES_ZOOKEEPER,
  usesZooKeeper,
} from './zookeeper.ts'

/**
 * The user of Bitnami's and Debezium's images. The group is given by name, since YAML 1.1 reads `1001:0` as a number in
 * base 60.
 */
const FORMER_USER = '1001:root'
const REDPANDA_CLUSTER = 'only a single Redpanda broker is converted, and --seeds joins several to a cluster'
/** Services are compared in pairs, so their number needs a limit. */
const MAX_SERVICES = 500

/**
 * Converts a parsed Docker Compose file in place, and collects messages that tell the user what was changed and what
 * was left unchanged.
 */
export class Conversion {
  readonly report = new Report()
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
    const staying = new Set(isRedpandaCluster(all.filter(isRedpanda)) ? all.filter(isRedpanda) : [])
    this.#roles = new Map(all.map((service) => [service, staying.has(service) ? 'other' : roleOf(service)]))
  }

  /** The reason why the file cannot be converted at all. */
  get refusal(): string | undefined {
    if (this.#roles.size > MAX_SERVICES) return `the file has more than ${MAX_SERVICES} services, which is the limit`
    if (this.#having('broker').length > 0) return undefined
    if (this.#kept().some(isRedpanda)) return `${REDPANDA_CLUSTER}; remove all but one`
    return 'no service is a broker with the image of Apache, Confluent, Bitnami, wurstmeister, Debezium or Redpanda'
  }

  run(): void {
    const { report } = this
    const brokers = this.#having('broker')
    const hadZooKeeper = this.#having('zookeeper').some((one) =>
      brokers.some((broker) => usesZooKeeper(broker) || broker.mentions(one) || broker.dependencies.includes(one.name)),
    )
    for (const service of this.#having('broker', 'tools')) this.#replaceImage(service)
    const clusters = clustersOf(brokers, this.#having('zookeeper'))
    if (this.#having('zookeeper').length > 0) blockUnknownMembers(brokers, report)
    for (const nodes of clusters) if (nodes.every(usesZooKeeper)) leaveZooKeeper(nodes, this.#kept(), report)
    const serving = clusters.map(servingBrokers).filter((nodes) => nodes.length > 0)
    for (const nodes of clusters) if (nodes.length > 1) stateFactors(servingBrokers(nodes), report)
    if (serving.length === 1) for (const service of this.#having('tools')) askBroker(service, serving[0]!, report)
    this.#takeOver(serving)
    if (hadZooKeeper) this.#removeZooKeepers()
    else for (const service of this.#having('zookeeper')) report.add('left', service, 'it does not belong to a broker')
    this.#mendReferences()
    for (const service of this.#kept()) this.#review(service)
  }

  #having(...roles: Role[]): Service[] {
    return [...this.#roles].filter(([, role]) => roles.includes(role)).map(([service]) => service)
  }

  #kept(): Service[] {
    return [...this.#roles.keys()].filter(({ name }) => !this.#successors.has(name))
  }

  #replaceImage(service: Service): void {
    const { report } = this
    const { definition } = service
    if (isRedpanda(service)) {
      report.add('changed', service, leaveRedpanda(service))
      report.add('left', service, REDPANDA_REMARK)
    }
    if (isDebezium(service)) report.add('changed', service, leaveDebezium(service))
    const hadOtherUser = definition.user === undefined && (hasBitnamiImage(service) || isDebezium(service))
    if (hadOtherUser && listOf(definition.volumes).length > 0) {
      definition.user = FORMER_USER
      report.add('changed', service, `it keeps the user ${FORMER_USER}, which owns the files in its volumes`)
    }
    if (definition.image === this.#image) return
    if (needsRootDirectory(service)) {
      definition.working_dir = '/'
      report.add('changed', service, 'its working_dir is /, since its command names a mounted file by a relative path')
    }
    report.add('changed', service, `the image is ${this.#image} instead of ${textOf(definition.image)}`)
    definition.image = this.#image
  }

  /**
   * Replaces the schema registry and web UI services of a Docker Compose file with the registry and web console that
   * are built into Odradek's brokers.
   */
  #takeOver(serving: readonly (readonly Service[])[]): void {
    const takeOvers = new Map(serving.map((brokers) => [brokers, new TakeOver(brokers)]))
    // A schema registry and a web UI may want the same port in the broker's container. The registry chooses first,
    // because clients are configured with its port.
    for (const part of ['registry', 'ui'] satisfies Part[]) {
      for (const service of this.#having(part)) {
        const brokers = this.#replacementOf(service, serving)
        if (brokers !== undefined && takeOvers.get(brokers)!.take(service, part, this.report))
          this.#successors.set(service.name, brokers[0]!.name)
      }
    }
  }

  /** Returns the cluster that may replace a registry or a UI, or reports why there is none. */
  #replacementOf(service: Service, serving: readonly (readonly Service[])[]): readonly Service[] | undefined {
    const named = serving.filter((brokers) => serving.length === 1 || brokers.some((one) => service.mentions(one)))
    const unconverted = this.#having('other').filter((other) => isRedpanda(other) || isConfiguredAsBroker(other))
    const user = this.#kept().find((other) => other.isBuiltOn(service))
    if (user !== undefined) this.report.add('left', service, `${user.name} shares its network, volumes or definition`)
    else if (named.length !== 1 || unconverted.some((broker) => service.mentions(broker)))
      this.report.add('left', service, 'it does not belong to exactly one cluster')
    else return named[0]
    return undefined
  }

  /** Removes the ZooKeeper services, unless one may still be needed. They may be an ensemble, so all stay or none. */
  #removeZooKeepers(): void {
    const zooKeepers = this.#having('zookeeper')
    const others = this.#kept().filter((service) => !zooKeepers.includes(service))
    const needs = others.flatMap((service) => {
      const need = zooKeepers.map((zooKeeper) => needOf(service, zooKeeper, this.#roles)).find(Boolean)
      return need === undefined ? [] : `${service.name} ${need}`
    })
    for (const need of needs) this.report.add('left', zooKeepers, `${need}, although Kafka no longer uses it`)
    if (needs.length > 0) return
    for (const zooKeeper of zooKeepers) {
      const waiting = this.#having('other').filter(({ dependencies }) => dependencies.includes(zooKeeper.name))
      const also = waiting.length > 0 ? `, also from the dependencies of ${namesOf(waiting)}` : ''
      this.report.add('changed', zooKeeper, `removed${also}`)
      this.#successors.set(zooKeeper.name, undefined)
    }
  }

  #review(service: Service): void {
    const role = this.#roles.get(service)!
    for (const remark of remarksOn(service, role)) this.report.add('left', service, remark)
    const refusal = role === 'broker' && refusalOf(service)
    if (refusal) this.report.add('blocked', service, refusal)
  }

  #mendReferences(): void {
    const removed = [...this.#roles.keys()].filter(({ name }) => this.#successors.has(name))
    const brokers = this.#having('broker')
    const startedFirst = new Set([...brokers, ...startedBefore(brokers, this.#kept())].map(({ name }) => name))
    for (const { name } of removed) delete (this.#file.services as Mapping)[name]
    for (const service of this.#kept()) {
      followSuccessors(service, this.#successors, startedFirst)
      awaitOnlyStart(service, brokers.filter(hasNoHealthCheck), 'that broker has no health check', this.report)
    }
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
      followSuccessors(asService, this.#successors, startedFirst)
      asService.unset(isOfZooKeeper)
      asVariables.unset(isOfZooKeeper)
      this.#file[name] = asVariables.definition.environment ?? {}
    }
  }
}

/** Most Kafka images start in `/`, but Odradek's starts in a home directory, as Confluent's does. */
function needsRootDirectory({ definition, command }: Service): boolean {
  const firstParts = new Set(command.match(/(?<=\.\/|\b(?:ba)?sh +)[\w.-]+/g))
  const targets = listOf(definition.volumes).map((volume) =>
    isMapping(volume) ? textOf(volume.target).slice(1) : textOf(volume).split(':/').at(-1)!,
  )
  return definition.working_dir === undefined && targets.some((target) => firstParts.has(target.split(/[/:]/)[0]!))
}

const hasNoHealthCheck = ({ definition: { healthcheck } }: Service): boolean =>
  isMapping(healthcheck) && (healthcheck.disable === 'true' || allText(healthcheck.test) === 'NONE')

/** Returns the remarks to show the user about a service that remains in the converted file. */
function remarksOn(service: Service, role: Role): string[] {
  const remarks: string[] = []
  const program = otherProgramOf(service)
  if (program !== undefined) remarks.push(`Odradek does not include ${program}, so this service stays`)
  if (role === 'other' && program === undefined && hasKafkaImage(service)) remarks.push('it is built from a Dockerfile')
  if (role === 'broker' && service.hasUnreadSettings)
    remarks.push('its settings from env_file, extends or a mounted file were not read, and its variables override them')
  if ((role === 'broker' || role === 'tools') && USES_ZOOKEEPER.test(service.command))
    remarks.push('its command uses ZooKeeper; let it use --bootstrap-server instead')
  if (isRedpanda(service)) remarks.push(REDPANDA_CLUSTER)
  const commands = COMMAND_VARIABLES.filter((name) => role === 'broker' && service.variables.has(name))
  return [...remarks, ...commands.map((name) => `${name} is not run; write its result into the settings`)]
}
