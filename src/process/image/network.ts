// Adapts a node's listeners to Docker networking, so that clients on the host and in other containers can both connect.
import type { Logger } from '../../base/logger.ts'
import { isLoopback } from '../../base/loopback.ts'
import type { Network, Socket } from '../../base/network.ts'
import type { System } from '../../base/ports.ts'
import type { BrokerConfig } from '../../node/config/config.ts'
import { DEFAULT_PORT } from '../../node/config/options.ts'
import { DEFAULT_ADDRESS } from './defaults.ts'
import { imageVolume } from './environment.ts'
import { isSibling } from './siblings.ts'

/**
 * Makes the Docker image's default advertised address depend on the client. A client on the host is told to connect to
 * `localhost`, where the port is published. A client in another container is told the address through which it has
 * reached the broker.
 */
export function inContainer(system: System, config: BrokerConfig, logger: Logger): System {
  const hasDefaults = config['advertised.listeners']?.every((entry) => entry.endsWith(DEFAULT_ADDRESS))
  if (imageVolume() === undefined || !hasDefaults) return system
  let hasHinted = false
  const located = (socket: Socket): Socket => {
    if (isLoopback(socket.remote.host)) return socket
    if (isSibling(socket.remote.host)) return Object.assign(socket, { hostForPeer: socket.local.host })
    if (!hasHinted)
      logger.info(
        `clients outside the container's network are sent to localhost:${socket.local.port}; if the port is published ` +
          'under another number or host, set KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://HOST:PORT',
      )
    hasHinted = true
    return socket
  }
  const { network } = system
  return {
    ...system,
    network: {
      listen: (address, onSocket, options) => network.listen(address, (socket) => onSocket(located(socket)), options),
      connect: (address, options) => network.connect(address, options),
    },
  }
}

/** Lets the listener at the default port also accept connections at `port`, unless that port cannot be bound. */
export function withSecondPort(system: System, port: number | undefined, logger: Logger): System {
  if (port === undefined) return system
  const { network } = system
  const listen: Network['listen'] = async (address, onSocket, options) => {
    const first = await network.listen(address, onSocket, options)
    if (address.port !== DEFAULT_PORT) return first
    try {
      const second = await network.listen({ ...address, port }, onSocket, options)
      logger.info(`the listener on port ${DEFAULT_PORT} also accepts connections on its advertised port ${port}`)
      return { bound: first.bound, close: async () => void (await Promise.all([first.close(), second.close()])) }
    } catch (error) {
      logger.warn(`the broker does not listen on its advertised port ${port}`, { reason: (error as Error).message })
      return first
    }
  }
  return { ...system, network: { listen, connect: (address, options) => network.connect(address, options) } }
}
