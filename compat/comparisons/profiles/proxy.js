import { once } from 'node:events'
import { connect, createServer } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { API_KEY } from '../../../protocol/api/index.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import { decodeRequestHeader, encodeRequest } from '../../../protocol/frame.ts'
import { ResponseHeader, responseHeaderVersion } from '../../../protocol/header.ts'
import { Reader } from '../../../protocol/wire/reader.ts'
import { ownAddresses } from '../../../src/base/loopback.ts'

const OF_MEMBERS = [
  API_KEY.JOIN_GROUP,
  API_KEY.HEARTBEAT,
  API_KEY.CONSUMER_GROUP_HEARTBEAT,
  API_KEY.SHARE_GROUP_HEARTBEAT,
  API_KEY.STREAMS_GROUP_HEARTBEAT,
]

/** Calls `take` with each frame of a socket, which begins with its size. */
function onFrames(socket, take) {
  let bytes = Buffer.alloc(0)
  socket.on('data', (chunk) => {
    bytes = Buffer.concat([bytes, chunk])
    while (bytes.length >= 4 && bytes.length >= 4 + bytes.readInt32BE()) {
      const frame = bytes.subarray(0, 4 + bytes.readInt32BE())
      bytes = bytes.subarray(frame.length)
      take(frame)
    }
  })
}

/** The link between the members and their broker. It can be slow, and it sees what a library hides from its user. */
export class SlowProxy {
  /** Returns by how many milliseconds the answer to a request is late. */
  delayOf = (_apiKey) => 0
  /** The time until a new connection reaches the broker. */
  connectMs = 0
  /** A JoinGroup reaches the broker with a session timeout and a rebalance timeout of at least this. */
  minSessionMs = 0
  /** The groups whose coordinator has told a member that it is unknown. */
  expelling = new Set()
  #server
  #hosts = ['127.0.0.1']
  /** The number of connections of each client id. */
  #counts = new Map()
  #sockets = new Set()

  /**
   * Resolves with the address of the proxy.
   * @param alternates whether the connections of a client id take turns between IPv4 and IPv6, as those to `localhost` can
   */
  async listen(brokerPort, alternates) {
    if (alternates && ownAddresses().includes('::1')) this.#hosts.push('::1')
    else if (alternates) console.log('# this machine has no ::1, so all connections use IPv4')
    this.#server = createServer({ noDelay: true }, (client) => this.#relay(client, brokerPort))
    await once(this.#server.listen(0, '127.0.0.1'), 'listening')
    return `127.0.0.1:${this.#server.address().port}`
  }

  close() {
    this.#server.close()
    for (const socket of this.#sockets) socket.destroy()
  }

  #keep(socket) {
    this.#sockets.add(socket)
    return socket.on('error', () => {}).on('close', () => this.#sockets.delete(socket))
  }

  async #relay(client, port) {
    this.#keep(client)
    if (this.connectMs > 0) await sleep(this.connectMs)
    if (client.destroyed) return
    const requests = new Map()
    let broker
    onFrames(client, (frame) => {
      const request = decodeRequestHeader(frame.subarray(4))
      requests.set(request.correlationId, request)
      broker ??= this.#connect(client, port, request.clientId, requests)
      broker.write(request.api.key === API_KEY.JOIN_GROUP && this.minSessionMs > 0 ? this.#lengthened(frame) : frame)
    })
  }

  #lengthened(frame) {
    const { api, version, correlationId, clientId, body } = decodeRequestHeader(frame.subarray(4))
    const join = api.request.decode(body, version)
    join.sessionTimeoutMs = Math.max(join.sessionTimeoutMs, this.minSessionMs)
    if (version > 0) join.rebalanceTimeoutMs = Math.max(join.rebalanceTimeoutMs, this.minSessionMs)
    return Buffer.concat(encodeRequest(api, version, correlationId, clientId, join))
  }

  #connect(client, port, clientId, requests) {
    const count = this.#counts.get(clientId) ?? 0
    this.#counts.set(clientId, count + 1)
    const broker = this.#keep(connect({ port, host: this.#hosts[count % this.#hosts.length], noDelay: true }))
    let sent = Promise.resolve()
    onFrames(broker, (frame) => {
      const request = requests.get(frame.readInt32BE(4))
      requests.delete(request.correlationId)
      if (OF_MEMBERS.includes(request.api.key)) this.#note(request, frame)
      const delayMs = this.delayOf(request.api.key)
      sent = Promise.all([sent, delayMs > 0 && sleep(delayMs)]).then(() => client.write(frame))
    })
    client.on('close', () => broker.end())
    broker.on('close', () => sent.then(() => client.end()))
    return broker
  }

  #note({ api, version, body }, frame) {
    const reader = new Reader(frame, 4)
    ResponseHeader.decode(reader, responseHeaderVersion(api.key, version))
    if (api.response.decode(reader, version).errorCode === ErrorCode.UNKNOWN_MEMBER_ID)
      this.expelling.add(api.request.decode(body, version).groupId)
  }
}
