import { createSocket, type Socket } from 'node:dgram'
import { once } from 'node:events'

const HEADER_BYTES = 12
const TYPE_A = 1
const RESPONSE_FLAGS = 0x8180
const RCODE = { none: 0, servfail: 2, nxdomain: 3 }
/** A pointer to the question's name, type A, class IN, a TTL of 0, and the length of the address (RFC 1035). */
const ANSWER_START = Buffer.from('c00c' + '0001' + '0001' + '00000000' + '0004', 'hex')

/** Mock name servers that share one table of IPv4 addresses. */
export class NameServers {
  readonly addresses = new Map<string, string>()
  /** Decides about each query. `server` counts from 0. */
  fault: (name: string, server: number) => 'silent' | 'servfail' | undefined = () => undefined
  readonly #sockets: Socket[] = []

  async listen(host: string): Promise<void> {
    const socket = createSocket('udp4')
    const server = this.#sockets.push(socket) - 1
    socket.on('message', (query, { port, address }) => {
      const response = this.#answer(query, server)
      if (response) socket.send(response, port, address)
    })
    await once(socket.bind(53, host), 'listening')
  }

  close(): void {
    for (const socket of this.#sockets) socket.close()
  }

  #answer(query: Buffer, server: number): Buffer | undefined {
    const labels = []
    let at = HEADER_BYTES
    for (; query[at]! > 0; at += 1 + query[at]!) labels.push(query.toString('latin1', at + 1, at + 1 + query[at]!))
    const name = labels.join('.')
    const fault = this.fault(name, server)
    if (fault === 'silent') return undefined
    const address = this.addresses.get(name)
    const rcode = RCODE[fault ?? (address ? 'none' : 'nxdomain')]
    const response = Buffer.from(query.subarray(0, at + 5)).fill(0, 6, HEADER_BYTES)
    response.writeUInt16BE(RESPONSE_FLAGS | rcode, 2)
    if (rcode !== RCODE.none || query.readUInt16BE(at + 1) !== TYPE_A) return response
    response.writeUInt16BE(1, 6)
    return Buffer.concat([response, ANSWER_START, Buffer.from(address!.split('.').map(Number))])
  }
}
