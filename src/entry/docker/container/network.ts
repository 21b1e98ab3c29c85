// Adapts a node's listeners to Docker networking, so that clients on the host and in other containers can both connect.
import type { Logger } from '../../../base/logger.ts'
import { isLoopback } from '../../../base/loopback.ts'
import type { Network, Socket } from '../../../base/network.ts'
import type { System } from '../../../base/ports.ts'
import type { BrokerConfig } from '../../../node/config/config.ts'
import { DEFAULT_PORT } from '../../../node/config/options.ts'
import { DEFAULT_ADDRESS } from './defaults.ts'
import { imageVolume } from './environment.ts'
import { isSibling } from './siblings.ts'

/**
 * In the Docker image, advertises an address that each client can reach. Clients on the host get `localhost`, where the
 * port is published. Clients in other containers get the address that they connected to. Has no effect if the user has
 * configured other advertised addresses.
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

/** Makes the listener on port 9092 listen on `ports` as well. A port that cannot be bound is skipped with a warning. */
export function withExtraPorts(system: System, ports: readonly number[], logger: Logger): System {
  if (ports.length === 0) return system
  const { network } = system
  const listen: Network['listen'] = async (address, onSocket, options) => {
    const first = await network.listen(address, onSocket, options)
    if (address.port !== DEFAULT_PORT) return first
    const all = [first]
    for (const port of ports) {
      try {
        all.push(await network.listen({ ...address, port }, onSocket, options))
        logger.info(`the listener on port ${DEFAULT_PORT} also accepts connections on port ${port}`)
      } catch (error) {
        logger.warn(`the broker does not listen on port ${port}`, { reason: (error as Error).message })
      }
    }
    const release = () => {
      for (const one of all) one.release()
    }
    return { bound: first.bound, release, close: async () => void (await Promise.all(all.map((one) => one.close()))) }
  }
  return { ...system, network: { listen, connect: (address, options) => network.connect(address, options) } }
}
