// This file turns brokers that shared a ZooKeeper into one KRaft cluster, in which each broker is also a controller.
import { securityProtocolOf } from '../../../net/listener.ts'
import type { Service } from './service.ts'

const CONTROLLER = 'CONTROLLER'
const FIRST_CONTROLLER_PORT = 9093
/**
 * Matches the `://host:` part of a listener. The host may be a Compose variable, whose default value can itself contain
 * colons.
 */
const HOST = /:\/\/(?:\$\{[^}]*\}|\[[^\]]*\]|[^:,])*:/g

export function formQuorum(brokers: readonly Service[]): void {
  const ids = nodeIds(brokers)
  const port = freePort(FIRST_CONTROLLER_PORT, brokers)
  const voters = brokers.map(({ name }, index) => `${ids[index]}@${name}:${port}`).join()
  for (const [index, broker] of brokers.entries()) {
    // The new controller listener always uses PLAINTEXT. If the broker has TLS or SASL listeners, Kafka does not assume
    // PLAINTEXT, so listener.security.protocol.map must name it.
    const protocols =
      broker.setting('listener.security.protocol.map') ?? (hasTlsOrSasl(broker) ? ownProtocols(broker) : undefined)
    if (broker.setting('broker.id') !== ids[index]) broker.unset((key) => key === 'broker.id')
    broker.set('node.id', ids[index]!)
    broker.set('process.roles', 'broker,controller')
    broker.set('controller.quorum.voters', voters)
    broker.set('controller.listener.names', CONTROLLER)
    broker.set('listeners', appended(listenersOf(broker), `${CONTROLLER}://0.0.0.0:${port}`))
    if (protocols !== undefined)
      broker.set('listener.security.protocol.map', appended(protocols, `${CONTROLLER}:PLAINTEXT`))
  }
}

/**
 * Returns the lowest unused port at or above `wanted`. A port counts as used if it appears in `taken`, in a broker's
 * listeners or in controller.quorum.voters.
 */
export function freePort(wanted: number, brokers: readonly Service[], taken: readonly string[] = []): string {
  const texts = brokers.flatMap((broker) => [listenersOf(broker), broker.setting('controller.quorum.voters') ?? ''])
  const used = new Set([...texts.join().split(/\D+/), ...taken])
  let port = wanted
  while (used.has(String(port))) port++
  return String(port)
}

/**
 * Returns the node ids for the brokers. Their broker.id settings are kept if all are distinct numbers. Otherwise the
 * brokers are numbered from 1.
 */
function nodeIds(brokers: readonly Service[]): string[] {
  const ids = brokers.map((broker) => broker.setting('broker.id') ?? '')
  const areUsable = ids.every((id) => /^\d+$/.test(id)) && new Set(ids).size === ids.length
  return areUsable ? ids : ids.map((_, index) => String(index + 1))
}

/**
 * Returns a broker's `listeners` setting. If that setting is missing, returns the value that the broker's Docker image
 * would derive from the advertised listeners.
 */
const listenersOf = (broker: Service): string =>
  broker.setting('listeners') ??
  broker.setting('advertised.listeners')?.replace(HOST, '://0.0.0.0:') ??
  `PLAINTEXT://0.0.0.0:${broker.setting('port') ?? 9092}`

const listenerNames = (broker: Service): string[] =>
  listenersOf(broker)
    .split(',')
    .flatMap((entry) => entry.split(':')[0]!.trim().toUpperCase() || [])

/**
 * Returns a listener.security.protocol.map for listeners that are named after their protocols, such as
 * `PLAINTEXT:PLAINTEXT,SSL:SSL`.
 */
const ownProtocols = (broker: Service): string =>
  listenerNames(broker)
    .map((name) => `${name}:${name}`)
    .join()

/** Returns one boolean for each client listener of the broker: true if that listener uses TLS or SASL. */
function securedListeners(broker: Service): boolean[] {
  const map = broker.setting('listener.security.protocol.map') ?? ownProtocols(broker)
  const controllers =
    broker
      .setting('controller.listener.names')
      ?.toUpperCase()
      .split(/[\s,]+/) ?? []
  return listenerNames(broker)
    .filter((name) => !controllers.includes(name))
    .map((name) => securityProtocolOf(map, name) !== 'PLAINTEXT')
}

const hasTlsOrSasl = (broker: Service): boolean => securedListeners(broker).includes(true)

const hasAuthorizer = (broker: Service): boolean => Boolean(broker.setting('authorizer.class.name'))

export const hasSecurity = (broker: Service): boolean => hasAuthorizer(broker) || hasTlsOrSasl(broker)

/** Returns whether a client without credentials may write to every topic. */
export const isOpen = (broker: Service): boolean => !hasAuthorizer(broker) && securedListeners(broker).includes(false)

const appended = (list: string, entry: string): string => `${list.replace(/[\s,]+$/, '')},${entry}`
