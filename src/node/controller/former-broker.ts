import { type HostPort, NetworkError } from '../../base/network.ts'
import type { System } from '../../base/ports.ts'
import type { BrokerImage } from '../../metadata/image.ts'
import { Connector } from '../../net/connector.ts'

const CONNECT_MS = 500
/** How long to wait for an ApiVersions response. A broker that serves clients answers well within this time. */
const ANSWER_MS = 300

/**
 * Returns whether a registered broker's process has ended, by probing its addresses. Each address must either refuse
 * the connection, or be one of the `successor`'s and stay silent: the new process holds the port, but does not answer
 * until it has registered. Silence at another address may be a pause, and an unreachable address proves nothing.
 */
export async function hasEnded(
  system: Pick<System, 'network' | 'timers' | 'clock'>,
  { endpoints }: BrokerImage,
  successor: readonly HostPort[],
): Promise<boolean> {
  if (endpoints.length === 0) return false
  const ended = await Promise.all(endpoints.map(({ host, port }) => isUnserved(system, { host, port }, successor)))
  return ended.every(Boolean)
}

async function isUnserved(
  system: Pick<System, 'network' | 'timers' | 'clock'>,
  address: HostPort,
  successor: readonly HostPort[],
): Promise<boolean> {
  try {
    const socket = await system.network.connect(address, { timeoutMs: CONNECT_MS, currentAddressMs: CONNECT_MS })
    socket.destroy()
  } catch (error) {
    if (error instanceof NetworkError) return error.code === 'ECONNREFUSED'
    throw error
  }
  if (!successor.some(({ host, port }) => host === address.host && port === address.port)) return false
  try {
    // This check only needs to know whether a broker answers at the address. Any response proves that, so the
    // connection does not authenticate.
    const options = { clientId: 'controller-registration', connectTimeoutMs: CONNECT_MS, requestTimeoutMs: ANSWER_MS }
    const peer = await new Connector(system).connect(address, options)
    peer.close()
    return false
  } catch (error) {
    if (error instanceof NetworkError) return error.code === 'ETIMEDOUT' || error.code === 'ECONNREFUSED'
    throw error
  }
}
