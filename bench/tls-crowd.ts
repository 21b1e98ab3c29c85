import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import net from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import tls from 'node:tls'
import { API_KEY } from '../protocol/api/index.ts'
import type { HostPort } from '../src/base/network.ts'
import { createSystem } from '../src/base/system/create-system.ts'
import { Connector } from '../src/net/connector.ts'
import { clientTls } from '../src/node/tls.ts'
import { residentMiB, withBroker } from './child.ts'
import type { Settings } from './main.ts'
import { percentile, round } from './numbers.ts'

const IDLE = 5000
const HALF_OPEN = 1000
const AT_A_TIME = 20

/**
 * Opens thousands of TLS connections to a broker. Measures how these connections affect the broker's memory use, and
 * how much they slow down another client's requests and handshakes.
 */
export async function tlsCrowd({ seconds }: Settings): Promise<object> {
  const dir = mkdtempSync(join(tmpdir(), 'odradek-bench-'))
  const crowd: net.Socket[] = []
  try {
    return await withBroker(
      async ({ address: text, pid }) => {
        const address = { host: '127.0.0.1', port: Number(text.split(':').at(-1)) }
        const caFile = join(dir, 'ca.pem')
        const measure = async () => ({ ...(await client(address, caFile, seconds)), MiB: round(residentMiB(pid), 0) })
        const alone = await measure()
        const secureContext = tls.createSecureContext({ ca: readFileSync(caFile) })
        await fill(crowd, IDLE, () => tls.connect({ ...address, secureContext }), 'secureConnect')
        const hello = await clientHello()
        // Each connection sends only a ClientHello, so the broker answers and then waits for the rest of the handshake.
        await fill(crowd, HALF_OPEN, () => sending(net.connect(address), hello), 'data')
        const crowded = await measure()
        return { alone, crowded, stillOpen: crowd.filter(({ destroyed }) => !destroyed).length }
      },
      ['--tls', '--client-dir', dir, '--log-level', 'error'],
    )
  } finally {
    for (const socket of crowd) socket.destroy()
    rmSync(dir, { recursive: true })
  }
}

async function fill(crowd: net.Socket[], count: number, open: () => net.Socket, event: string): Promise<void> {
  for (let done = 0; done < count; done += AT_A_TIME) {
    const sockets = Array.from({ length: AT_A_TIME }, () => open().on('error', () => {}))
    crowd.push(...sockets)
    await Promise.all(sockets.map((socket) => once(socket, event)))
  }
}

function sending(socket: net.Socket, bytes: Buffer): net.Socket {
  socket.write(bytes)
  return socket
}

/** Returns the ClientHello message of a real TLS handshake. */
async function clientHello(): Promise<Buffer> {
  const server = net.createServer().listen(0, '127.0.0.1')
  await once(server, 'listening')
  tls.connect({ host: '127.0.0.1', port: (server.address() as net.AddressInfo).port }).on('error', () => {})
  const [socket] = (await once(server, 'connection')) as [net.Socket]
  const [hello] = (await once(socket, 'data')) as [Buffer]
  socket.destroy()
  server.close()
  return hello
}

async function client(address: HostPort, caFile: string, seconds: number) {
  const system = createSystem()
  const connector = new Connector(system, { tls: clientTls(system.disk, { 'ssl.truststore.location': caFile }) })
  const connect = () => connector.connect(address, { clientId: 'bench' })
  const p99Of = async (work: () => Promise<unknown>) => {
    const times: number[] = []
    for (const endMs = performance.now() + seconds * 500; performance.now() < endMs; await sleep(1)) {
      const startMs = performance.now()
      await work()
      times.push(performance.now() - startMs)
    }
    return round(percentile(times, 99), 1)
  }
  const peer = await connect()
  const requestP99Ms = await p99Of(() => peer.send(API_KEY.METADATA, { topics: [] }))
  peer.close()
  return { requestP99Ms, connectP99Ms: await p99Of(async () => (await connect()).close()) }
}
