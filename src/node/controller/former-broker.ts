import { type HostPort, NetworkError } from '../../base/network.ts'
import type { System } from '../../base/ports.ts'
import type { BrokerImage } from '../../metadata/image.ts'
import { Connector } from '../../net/connector.ts'

const CONNECT_MS = 500
/** How long to wait for an ApiVersions response. A broker that serves clients answers well within this time. */
const ANSWER_MS = 300

/**
 * Returns whether the process behind a broker's registration has ended. The process has ended if each registered
 * address either refuses connections, or accepts a connection but does not answer. An address accepts without answering
 * when a new process of the same broker has bound the port and is still waiting to register. If an address is
 * unreachable, the result is false.
 */
export async function hasEnded(
  system: Pick<System, 'network' | 'timers'>,
  { endpoints }: BrokerImage,
): Promise<boolean> {
  if (endpoints.length === 0) return false
  const ended = await Promise.all(endpoints.map(({ host, port }) => isUnserved(system, { host, port })))
  return ended.every(Boolean)
}

async function isUnserved(system: Pick<System, 'network' | 'timers'>, address: HostPort): Promise<boolean> {
  try {
    const socket = await system.network.connect(address, { timeoutMs: CONNECT_MS })
    socket.destroy()
  } catch (error) {
    if (error instanceof NetworkError) return error.code === 'ECONNREFUSED'
    throw error
  }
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
