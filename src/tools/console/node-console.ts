// Runs the web console inside a broker's process. The console connects to the broker as an ordinary Kafka client. This
// file is loaded only if odradek.console.listener is set.
import { isLoopback, loopbackHost } from '../../base/loopback.ts'
import type { HostPort } from '../../base/network.ts'
import { parseHttpAddress } from '../../http/address.ts'
import { SCRAM_NUMBER, type ScramMechanism } from '../../metadata/scram.ts'
import { scramKey } from '../../metadata/security-delta.ts'
import { isWildcard, usesSasl } from '../../net/listener.ts'
import { type BrokerConfig, ConfigError } from '../../node/config/config.ts'
import type { Node } from '../../node/node.ts'
import type { Controlled } from '../controls/http/http-routes.ts'
import { NO_FORMATS, type StatedFormats } from '../records/stated-formats.ts'
import { metadataVersion } from './metadata-version.ts'
import type { OpenConsole } from './open.ts'
import { type OwnListener, ownTarget } from './own-target.ts'
import { localRegistry } from './registry.ts'
import type { NodeImages } from './rights.ts'
import { openConsole } from './server.ts'
import { isPasswordMechanism } from './sessions.ts'
import { RouteThread } from './thread/route-thread.ts'

const KEY = 'odradek.console.listener'

/**
 * Opens the web console for the nodes of this process.
 *
 * @param running returns the nodes of this process that are up. All nodes must be up when the console opens, because
 *   the console reads their addresses only once. Later, nodes may stop and restart at the same address.
 * @param images returns each node's copy of the cluster metadata, also while the node is down. The console uses it to
 *   notice that a user's password or permissions have changed. It can be left out if the nodes are never stopped.
 * @throws ConfigError if the console's settings are invalid or unsafe
 * @throws NetworkError if the console cannot listen on its address
 */
export async function openNodeConsole(
  config: BrokerConfig,
  running: () => readonly Node[],
  controlled: Controlled | undefined,
  stated: StatedFormats | undefined,
  images = (): NodeImages => imagesOf(running()).map((image) => ({ image, isRunning: true })),
): Promise<OpenConsole> {
  const at = parseHttpAddress(config[KEY]!)!
  const nodes = running()
  const listener = listenerOf(nodes[0]!)
  const own = ownListener(nodes, listener)
  const target = ownTarget(own, nodes[0]!.security.tls?.client(listener))
  const password = config['odradek.console.password'] || null
  const hasLogin = target.mechanisms.length > 0 || password !== null
  if (!hasLogin && !isLoopback(at.host))
    throw new ConfigError(
      `${KEY}: others reach the console at ${at.host}, so it needs a login. Set odradek.console.password, or give the broker a listener with SASL.`,
    )
  if (!hasLogin && givesMoreRights(config, nodes[0]!, listener))
    throw new ConfigError(
      `${KEY}: the console uses the broker's own certificate on listener ${listener}, so it needs a login. Set odradek.console.password.`,
    )
  // The console must not let anonymous users change schemas in a password-protected registry.
  const mayChangeSchemas = hasLogin || config['odradek.schema.registry.users'] === null
  const registry =
    nodes[0]!.registry &&
    (() => localRegistry(running().find(({ components }) => components)?.registry, mayChangeSchemas))
  const formats = stated ?? NO_FORMATS
  const thread = new RouteThread({
    formats,
    schemas: registry && (() => registry().lookup),
    listener: own,
    tls: target.security.tls,
    metadataVersion: metadataVersion(() => imagesOf(running())),
  })
  return openConsole({
    at,
    key: KEY,
    tls: nodes[0]!.security.tls,
    target: { ...target, hasScram: (user, mechanism) => running().some((node) => hasScram(node, user, mechanism)) },
    configuredUsers: nodes[0]!.configuredScramUsers,
    password,
    isReadOnly: config['odradek.console.read.only'],
    registry,
    registryUrl: nodes[0]!.registry?.url,
    // Offer the test controls, such as fault injection, only if the console has a login or the controls need no token.
    // Otherwise anyone could use the console to get around the token.
    controlled: hasLogin || config['odradek.controls.token'] === null ? controlled : undefined,
    formats,
    images,
    thread,
  }).catch(async (error) => {
    await thread.close()
    throw error
  })
}

const imagesOf = (nodes: readonly Node[]) => nodes.flatMap(({ components }) => components?.loader.image ?? [])

const hasScram = ({ components }: Node, name: string, mechanism: ScramMechanism): boolean =>
  components?.loader.image.security.scram.has(scramKey({ name, mechanism: SCRAM_NUMBER[mechanism] })) ?? false

const mechanismsOf = ({ security }: Node, listener: string) =>
  security.mechanismsOf(listener).filter(isPasswordMechanism)

/**
 * Chooses the listener that the console connects to. Prefers a listener on which users log in, so that each user's ACLs
 * apply.
 */
function listenerOf(node: Node): string {
  const { listeners } = node
  if (listeners.length === 0) throw new ConfigError(`${KEY} needs a broker. For a controller, use odradek console.`)
  const chosen =
    listeners.find(({ name }) => mechanismsOf(node, name).length > 0) ??
    listeners.find(({ securityProtocol }) => !usesSasl(securityProtocol))
  if (chosen === undefined) throw new ConfigError(`${KEY} needs a listener with PLAIN or SCRAM, or without SASL.`)
  return chosen.name
}

/**
 * Returns whether a client that presents the broker's TLS certificate on `listener` could get more rights than an
 * anonymous client. The console connects with that certificate, so its users would get those rights too.
 */
function givesMoreRights(config: BrokerConfig, { security }: Node, listener: string): boolean {
  const clientAuth = security.tls?.listener(listener)?.server.clientAuth
  return clientAuth === 'required' || (clientAuth === 'requested' && Boolean(config['authorizer.class.name']))
}

function ownListener(nodes: readonly Node[], listener: string): OwnListener {
  const own = nodes.map((node) => node.listeners.find(({ name }) => name === listener)!)
  return {
    nodes: own.map(({ advertised, bound }) => ({ advertised, local: reachable(bound[0]!) })),
    mechanisms: mechanismsOf(nodes[0]!, listener),
  }
}

const reachable = ({ host, port }: HostPort): HostPort => ({ host: isWildcard(host) ? loopbackHost() : host, port })
