// Apache Kafka refuses to start if one of these rules between two keys is broken. So does Odradek if it could not work
// as the settings say, or would let somebody in (`restrictions.ts`). Dynamic values are not checked here.
import { MIB } from '../../base/byte-size.ts'
import { parseConfig } from '../../base/config.ts'
import { problemOfCordonedDirs, problemOfLocalRetention } from '../../metadata/broker-values.ts'
import { securityProtocolOf } from '../../net/listener.ts'
import { acceptedKeys } from './accepted-keys.ts'
import type { BrokerConfig } from './config.ts'

type NumberKey = { [Key in keyof BrokerConfig]: BrokerConfig[Key] extends number ? Key : never }[keyof BrokerConfig]
type Settings = ReadonlyMap<string, string>

const MAP = 'listener.security.protocol.map'
const REFUSED = 'Apache Kafka would not start with that'

/** A negative second key is no limit. */
const ORDERS: readonly [lower: NumberKey, relation: 'at most' | 'less than', upper: NumberKey][] = [
  ['group.consumer.heartbeat.interval.ms', 'less than', 'group.consumer.session.timeout.ms'],
  ['group.share.heartbeat.interval.ms', 'less than', 'group.share.session.timeout.ms'],
  ['group.streams.heartbeat.interval.ms', 'less than', 'group.streams.session.timeout.ms'],
  ['group.streams.num.standby.replicas', 'at most', 'group.streams.max.standby.replicas'],
  ['group.share.max.size', 'at most', 'group.share.max.share.sessions'],
  ['replica.fetch.wait.max.ms', 'at most', 'replica.socket.timeout.ms'],
  ['replica.fetch.wait.max.ms', 'at most', 'replica.lag.time.max.ms'],
  ['log.cleaner.min.compaction.lag.ms', 'at most', 'log.cleaner.max.compaction.lag.ms'],
  ['connection.failed.authentication.delay.ms', 'less than', 'connections.max.idle.ms'],
]

export function* keyRuleErrors(values: BrokerConfig): Generator<string> {
  for (const [lower, relation, upper] of ORDERS) {
    const [low, high] = [values[lower], values[upper]]
    if (high >= 0 && (relation === 'at most' ? low > high : low >= high))
      yield `${lower}=${low} must be ${relation} ${upper}=${high}: change one of them`
  }
  const ofRetention = values['remote.log.storage.system.enable'] && problemOfLocalRetention(values)
  if (ofRetention) yield ofRetention
}

/** A node works in spite of these, so they only matter to a user who takes the file to Apache Kafka, or has mistyped. */
export function keyRuleWarnings(values: BrokerConfig, settings: Settings): string[] {
  const problems = [
    ...problemsOfSizes(values),
    ...problemsOfInterBrokerListener(values, settings),
    ...problemsOfControllerListeners(values, settings),
    problemOfWarmUps(settings),
    problemOfCordonedDirs(values['cordoned.log.dirs'], values),
    settings.has('broker.id') &&
      Number(settings.get('broker.id')) !== values['node.id'] &&
      `broker.id should equal node.id=${values['node.id']}, which is used`,
  ]
  return problems.flatMap((problem) => (problem ? `${problem.replace(/\.$/, '')}. ${REFUSED}` : []))
}

function* problemsOfSizes(values: BrokerConfig): Generator<string> {
  const { 'queued.max.request.bytes': queued, 'socket.request.max.bytes': request } = values
  if (queued > 0 && queued < request)
    yield `queued.max.request.bytes=${queued} should be at least socket.request.max.bytes=${request}`
  const { 'log.cleaner.dedupe.buffer.size': bytes, 'log.cleaner.threads': threads } = values
  if (Math.floor(bytes / threads) <= MIB)
    yield `log.cleaner.dedupe.buffer.size=${bytes} should exceed 1 MiB for each of log.cleaner.threads=${threads}`
}

/** Neither key has an effect, so `values` lacks them. */
function problemOfWarmUps(settings: Settings): string | undefined {
  const [key, bound] = ['group.streams.num.warmup.replicas', 'group.streams.max.warmup.replicas']
  if (!settings.has(key) && !settings.has(bound)) return undefined
  const { values } = parseConfig(acceptedKeys(), Object.fromEntries(settings))
  if (Number(values[key]) <= Number(values[bound])) return undefined
  return `${key}=${values[key]} should be at most ${bound}=${values[bound]}`
}

const namesIn = (list: readonly string[] = []): string[] =>
  list.map((item) => item.split(':')[0]!.trim().toUpperCase()).filter((name) => name !== '')

function* problemsOfInterBrokerListener(values: BrokerConfig, settings: Settings): Generator<string> {
  const [byName, byProtocol] = ['inter.broker.listener.name', 'security.inter.broker.protocol'] as const
  const key = values[byName] === null ? byProtocol : byName
  // Apache Kafka takes the protocol as the name of a listener.
  const name = values[key]!.toUpperCase()
  const controllers = namesIn(values['controller.listener.names']?.split(','))
  const advertised = namesIn(values['advertised.listeners'] ?? [])
  if (key === byName && settings.has(byProtocol)) yield `only one of ${byName} and ${byProtocol} should be set`
  // A node without controller.listener.names runs alone, and needs no listener for other brokers.
  const isAlone = controllers.length === 0
  const needsListener = values['process.roles'].includes('broker') && (settings.has(key) || !isAlone)
  if (controllers.includes(name) && (needsListener || key === byName))
    yield `controller.listener.names should not include ${key}=${name}`
  else if (needsListener && key === byProtocol && !namesIn(values.listeners).includes(name))
    yield `listeners should include ${key}=${name}. Brokers use the first listener with that protocol, or else the first of all; choose one with ${byName}`
  else if (key === byName && !namesIn(values[MAP].split(',')).includes(name))
    yield `${MAP} should include ${key}=${name}`
  else if (needsListener && !isAlone && advertised.length > 0 && !advertised.includes(name))
    yield `advertised.listeners should include ${key}=${name}`
}

function* problemsOfControllerListeners(values: BrokerConfig, settings: Settings): Generator<string> {
  const controllers = namesIn(values['controller.listener.names']?.split(','))
  const listeners = namesIn(values.listeners)
  // A node without a listener for its controller runs alone.
  const missing = controllers.filter((name) => !listeners.includes(name))
  if (missing.length > 0 && missing.length < controllers.length)
    yield `listeners should include ${missing.join(' and ')} of controller.listener.names`
  // Apache Kafka assumes PLAINTEXT only if the map is not set, and no listener has another protocol.
  const isAssumed =
    !settings.has(MAP) &&
    [...listeners, ...controllers].every((name) => securityProtocolOf(values[MAP], name) === 'PLAINTEXT')
  const unmapped = controllers.filter((name) => !namesIn(values[MAP].split(',')).includes(name))
  if (unmapped.length > 0 && !isAssumed)
    yield `${MAP} lacks ${unmapped.join(' and ')} of controller.listener.names, so PLAINTEXT is used`
}
