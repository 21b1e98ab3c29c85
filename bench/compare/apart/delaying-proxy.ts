import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'

export interface DelayingProxy {
  readonly port: number
  close(): void
}

/**
 * Starts a TCP proxy on loopback that delays the traffic in both directions. The proxy does not limit the bandwidth.
 */
export async function startDelayingProxy(targetPort: number, delayMs: number): Promise<DelayingProxy> {
  const sockets = new Set<Socket>()
  const relay = (from: Socket, to: Socket) => {
    sockets.add(from)
    // The chunks stay in order, because timers of the same duration fire in the order of their creation.
    from.on('data', (chunk) => setTimeout(() => to.write(chunk), delayMs))
    // Socket errors are ignored here, because a 'close' event follows each of them.
    from.on('error', () => {})
    from.on('close', () => {
      sockets.delete(from)
      setTimeout(() => to.end(), delayMs)
    })
  }
  const server = createServer({ noDelay: true }, (client) => {
    const target = connect({ host: '127.0.0.1', port: targetPort, noDelay: true })
    relay(client, target)
    relay(target, client)
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  return {
    port: (server.address() as AddressInfo).port,
    close() {
      server.close()
      for (const socket of sockets) socket.destroy()
    },
  }
}
