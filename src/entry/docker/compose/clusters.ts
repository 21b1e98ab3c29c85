// Finds out which brokers of a compose file belong together.
import { entriesOf } from '../container/variables.ts'
import type { Service } from './service.ts'
import { runsWhenever } from './start-order.ts'
import { withDefaults } from './values.ts'
import { usesZooKeeper } from './zookeeper.ts'

export function clustersOf(brokers: readonly Service[], zooKeepers: readonly Service[]): Service[][] {
  const ensembles = ensemblesOf(brokers, zooKeepers)
  return [...Map.groupBy(brokers, (broker) => clusterKeyOf(broker, ensembles)).values()]
}

/**
 * Maps each host name of a ZooKeeper to one name for its ensemble. Servers belong together if one of them names the
 * others, or if a broker lists them.
 */
function ensemblesOf(brokers: readonly Service[], zooKeepers: readonly Service[]): Map<string, string> {
  const ensembles = new Map(zooKeepers.flatMap(({ name, hostNames }) => hostNames.map((host) => [host, name])))
  for (const service of [...zooKeepers, ...brokers]) {
    const named = zooKeepers.filter((one) => one === service || service.mentions(one))
    const joined = named.map(({ name }) => ensembles.get(name)!)
    for (const [host, ensemble] of ensembles) if (joined.includes(ensemble)) ensembles.set(host, joined[0]!)
  }
  return ensembles
}

/**
 * Returns a key that is the same for all brokers of one cluster: their ZooKeeper ensemble and path, or their
 * controllers. A broker that names none, or only its own container, is a cluster of its own.
 */
function clusterKeyOf(broker: Service, ensembles: ReadonlyMap<string, string>): string {
  const key = usesZooKeeper(broker) ? 'zookeeper.connect' : 'controller.quorum.voters'
  const value = broker.setting(key) ?? broker.setting('controller.quorum.bootstrap.servers') ?? ''
  const [servers = '', ...path] = withDefaults(value).split('/')
  const isInContainer = !broker.isOnHost && /^(\d+@)?(localhost|127\.0\.0\.1):/.test(servers)
  if (servers === '' || isInContainer) return broker.name
  const names = entriesOf(servers).map((server) => ensembles.get(server.split(':')[0]!) ?? server.replace(/:2181$/, ''))
  return `${[...new Set(names)].sort()}/${path.join('/')}`
}

/** Returns the nodes of a cluster that serve clients, beginning with those that run whenever another one runs. */
export function servingBrokers(nodes: readonly Service[]): Service[] {
  const brokers = nodes.filter((node) => node.setting('process.roles') !== 'controller')
  const steady = brokers.filter((broker) => brokers.every((other) => runsWhenever(broker, other)))
  return [...new Set([...steady, ...brokers])]
}
