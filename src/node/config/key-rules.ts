// Apache Kafka refuses to start if one of these rules between two keys is broken. Earlier releases of Odradek have
// started all the same, so a broken rule is a warning, unless it would let somebody in (`restrictions.ts`).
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

/** A key that is out of its bound gets the bound's value. */
const BOUNDS: readonly [key: NumberKey, side: 'above' | 'below', bound: NumberKey][] = [
  ['group.streams.num.standby.replicas', 'above', 'group.streams.max.standby.replicas'],
  ['group.share.max.share.sessions', 'below', 'group.share.max.size'],
]

/** Either key of these pairs may be the mistaken one, so both keep their values. A negative second key is no limit. */
const ORDERS: readonly [lower: NumberKey, relation: 'at most' | 'less than', upper: NumberKey][] = [
  ['group.consumer.heartbeat.interval.ms', 'less than', 'group.consumer.session.timeout.ms'],
  ['group.share.heartbeat.interval.ms', 'less than', 'group.share.session.timeout.ms'],
  ['group.streams.heartbeat.interval.ms', 'less than', 'group.streams.session.timeout.ms'],
  ['replica.fetch.wait.max.ms', 'at most', 'replica.socket.timeout.ms'],
  ['replica.fetch.wait.max.ms', 'at most', 'replica.lag.time.max.ms'],
  ['log.cleaner.min.compaction.lag.ms', 'at most', 'log.cleaner.max.compaction.lag.ms'],
  ['connection.failed.authentication.delay.ms', 'less than', 'connections.max.idle.ms'],
]

/** Puts keys within their bounds, in `values` and in `settings`. Returns a warning for each broken rule. */
export function applyKeyRules(values: BrokerConfig, settings: Map<string, string>): string[] {
  const shown = (key: NumberKey): string => `${key}=${values[key]}`
  const warnings: string[] = []
  for (const [key, side, bound] of BOUNDS) {
    if (side === 'above' ? values[key] <= values[bound] : values[key] >= values[bound]) continue
    warnings.push(`${shown(key)} is ${side} ${shown(bound)}, so ${values[bound]} is used. ${REFUSED}`)
    Object.assign(values, { [key]: values[bound] })
    settings.set(key, String(values[bound]))
  }
  const disorders = ORDERS.filter(
    ([lower, relation, upper]) =>
      values[upper] >= 0 && (relation === 'at most' ? values[lower] > values[upper] : values[lower] >= values[upper]),
  )
  const problems = [
    ...disorders.map(([lower, relation, upper]) => `${shown(lower)} should be ${relation} ${shown(upper)}`),
    ...problemsOfSizes(values),
    ...problemsOfInterBrokerListener(values, settings),
    ...problemsOfControllerListeners(values, settings),
    problemOfWarmUps(settings),
    problemOfCordonedDirs(values['cordoned.log.dirs'], values),
    values['remote.log.storage.system.enable'] && problemOfLocalRetention(values),
    settings.has('broker.id') &&
      Number(settings.get('broker.id')) !== values['node.id'] &&
      `broker.id should equal ${shown('node.id')}, which is used`,
  ]
  for (const problem of problems) if (problem) warnings.push(`${problem.replace(/\.$/, '')}. ${REFUSED}`)
  return warnings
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
