import type { Logger } from '../base/logger.ts'
import type { HostPort } from '../base/network.ts'
import type { System } from '../base/ports.ts'
import { type ClientSecurity, Connector, type NodeConnector } from '../net/connector.ts'
import { SECURITY_PROTOCOLS, usesSasl, usesTls } from '../net/listener.ts'
import { PeerError } from '../net/peer.ts'
import { PeerChecks } from '../net/peer-check.ts'
import type { OwnCredentials } from '../security/sasl-settings.ts'
import { ConfigError } from './config/config.ts'
import type { NodeListeners } from './config/listeners.ts'
import { providedValues } from './config/providers.ts'
import { NameProblems } from './health/name-problems.ts'
import { clientLogin, type NodeSasl, nodeLogin } from './sasl.ts'
import type { NodeTls } from './tls.ts'

/** Shortest time between two warnings that TLS or authentication with another node has failed. */
const REFUSALS_MS = 10_000

/** The connectors with which this node reaches the inter-broker listener and the controller listener of other nodes. */
export interface NodeConnectors {
  readonly toBrokers: NodeConnector
  readonly toControllers: NodeConnector
  readonly names: NameProblems
  isProxied(address: HostPort): boolean
}

interface ConnectorParts {
  readonly sasl: NodeSasl
  readonly tls: NodeTls | undefined
  readonly logger: Logger
  readonly nodeId: number
  readonly detectsProxies: boolean
  clusterId(): string
}

export function nodeConnectors(
  system: System,
  { interBroker, controller }: NodeListeners,
  { sasl, tls, logger, nodeId, detectsProxies, clusterId }: ConnectorParts,
): NodeConnectors {
  const netLogger = logger.child({}, 'odradek.net')
  const names = new NameProblems(system.clock, netLogger)
  const checks = new PeerChecks({ clock: system.clock, logger: netLogger, nodeId, detectsProxies, clusterId })
  const connector = (listener: string | undefined, credentials: OwnCredentials | undefined): NodeConnector => {
    const unchecked = new Connector(system, {
      login: credentials && nodeLogin(system, credentials),
      tls: tls?.client(listener),
      onRefused: warnOccasionally(system, logger),
    })
    return {
      connect: (address, options) =>
        unchecked
          .connect(address, { ...options, check: checks.of(address), onLookup: names.note })
          .catch((error: unknown) => {
            const isOfProxy = error instanceof PeerError && error.code === 'ECONNREFUSED' && checks.isProxied(address)
            throw isOfProxy ? new PeerError('EPROXYREFUSED', error.message, error.cause) : error
          }),
      warn: warnOccasionally(system, logger),
    }
  }
  return {
    toBrokers: connector(interBroker, sasl.toBrokers),
    toControllers: connector(controller, sasl.toControllers),
    names,
    isProxied: (address) => checks.isProxied(address),
  }
}

/**
 * Returns a function that logs warnings at a limited rate. The limit is needed because connections to other nodes are
 * retried many times a second.
 */
function warnOccasionally({ clock }: System, logger: Logger): (reason: string) => void {
  let loggedMs = Number.NEGATIVE_INFINITY
  return (reason) => {
    const nowMs = clock.monotonicMs()
    if (nowMs - loggedMs < REFUSALS_MS) return
    loggedMs = nowMs
    logger.warn(reason)
  }
}

/**
 * Returns a client's TLS settings and SASL login. They are read from Kafka client properties, like those in the
 * --command-config file of Apache Kafka's tools. Keys that do not concern security are ignored. Throws a ConfigError if
 * the security properties are invalid.
 */
export async function clientSecurity(
  system: Pick<System, 'random' | 'disk'>,
  given: Readonly<Record<string, string>>,
): Promise<ClientSecurity> {
  const properties = { ...given, ...Object.fromEntries(providedValues(new Map(Object.entries(given)))) }
  const wanted = (properties['security.protocol'] ?? 'PLAINTEXT').trim().toUpperCase()
  const protocol = SECURITY_PROTOCOLS.find((known) => known === wanted)
  if (protocol === undefined)
    throw new ConfigError(`security.protocol=${wanted} does not exist: use one of ${SECURITY_PROTOCOLS.join(', ')}.`)
  return {
    login: usesSasl(protocol) ? clientLogin(properties, system.random) : undefined,
    tls: usesTls(protocol) ? (await import('./tls.ts')).clientTls(system.disk, properties) : undefined,
  }
}
