import { once } from 'node:events'
import { connect, type Socket } from 'node:net'
import { API_KEY, type ApiKey, type ApiOf, apiByKey } from '../protocol/api/index.ts'
import { decodeResponse, encodeRequest } from '../protocol/frame.ts'

const SIZE_BYTES = 4
const FIRST_BUFFER_BYTES = 16 * 1024

export function hostAndPort(address: string): { host: string; port: number } {
  const colon = address.lastIndexOf(':')
  return { host: address.slice(0, colon), port: Number(address.slice(colon + 1)) }
}

/**
 * A minimal connection that writes bytes and passes each received frame, without its size prefix, to a callback. This
 * class is used both for brokers and for the baseline servers in raw.ts, so that all measurements include the same
 * client overhead. To keep that overhead small, all frames are read into one buffer. A frame is therefore valid only
 * until the next frame arrives.
 */
export class Connection {
  readonly #socket: Socket
  #onFrame: (frame: Buffer) => void = () => {}
  #buffer = Buffer.allocUnsafeSlow(FIRST_BUFFER_BYTES)
  #buffered = 0
  #correlationId = 0

  private constructor(address: string) {
    const onread = {
      buffer: () => this.#buffer.subarray(this.#buffered),
      callback: (bytes: number) => this.#take(bytes),
    }
    const socket = connect({ ...hostAndPort(address), noDelay: true, onread })
    this.#socket = socket
    socket.on('error', (error) => this.#fail(error))
    socket.on('close', () => this.#fail(new Error('the server closed the connection')))
  }

  #failure: (error: Error) => void = () => {}
  #closing = false

  #fail(error: Error): void {
    if (!this.#closing) this.#failure(error)
  }

  static async open(address: string): Promise<Connection> {
    const connection = new Connection(address)
    await once(connection.#socket, 'connect')
    connection.#failure = (error) => {
      throw error
    }
    return connection
  }

  /**
   * Opens connections to a broker one after the other, because opening many at once could overflow the broker's listen
   * backlog.
   */
  static async openMany(address: string, count: number): Promise<Connection[]> {
    const connections: Connection[] = []
    while (connections.length < count) {
      connections.push(await Connection.open(address))
      await connections.at(-1)!.call(API_KEY.API_VERSIONS, 0, {})
    }
    return connections
  }

  /**
   * Sets the callbacks of the connection, replacing any earlier ones. `onFrame` is called for each response, and
   * `onFailure` is called when the connection fails or ends.
   */
  listen(onFrame: (frame: Buffer) => void, onFailure: (error: Error) => void): void {
    this.#onFrame = onFrame
    this.#failure = onFailure
  }

  write(chunks: Buffer | readonly Buffer[]): void {
    if (Buffer.isBuffer(chunks)) {
      this.#socket.write(chunks)
      return
    }
    this.#socket.cork()
    for (const chunk of chunks) this.#socket.write(chunk)
    this.#socket.uncork()
  }

  /** Sends a request and returns its response. No other request may be in flight. */
  call<Key extends ApiKey>(
    key: Key,
    version: number,
    body: ApiOf<Key>['request']['Input'],
  ): Promise<ApiOf<Key>['response']['T']> {
    const api = apiByKey(key)
    if (this.#socket.destroyed) return Promise.reject(new Error('the connection is closed'))
    return new Promise((resolve, reject) => {
      this.listen((frame) => resolve(decodeResponse(api, version, frame).body as never), reject)
      this.write(encodeRequest(api, version, ++this.#correlationId, 'bench', body))
    })
  }

  close(): void {
    this.#closing = true
    this.#socket.destroy()
  }

  #take(bytes: number): true {
    const buffer = this.#buffer
    const filled = this.#buffered + bytes
    let start = 0
    while (filled - start >= SIZE_BYTES) {
      const frameBytes = SIZE_BYTES + buffer.readInt32BE(start)
      if (frameBytes > buffer.length) this.#buffer = Buffer.allocUnsafeSlow(frameBytes)
      if (start + frameBytes > filled) break
      this.#onFrame(buffer.subarray(start + SIZE_BYTES, start + frameBytes))
      start += frameBytes
    }
    if (start > 0 || this.#buffer !== buffer) buffer.copy(this.#buffer, 0, start, filled)
    this.#buffered = filled - start
    return true
  }
}
