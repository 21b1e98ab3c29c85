import { connect, type Socket } from 'node:net'
import type { Test } from 'tap'
import { API_KEY, type ApiKey, type ApiOf, apiByKey } from '../../protocol/api/index.ts'
import { errorName } from '../../protocol/errors.ts'
import { encodeRequest } from '../../protocol/frame.ts'
import { ResponseHeader, responseHeaderVersion } from '../../protocol/header.ts'
import { batches } from '../../protocol/records/batch.ts'
import { type BatchInput, buildBatch } from '../../protocol/records/build.ts'
import { readRecords } from '../../protocol/records/record.ts'
import { Reader } from '../../protocol/wire/reader.ts'
import { type BrokerOptions, type RunningBroker, startBroker } from '../../src/entry/library/start-broker.ts'
import { FrameReader } from '../../src/net/frames.ts'
import { servedApis } from './served-apis.ts'

/**
 * Maps each API key to the range of versions that clients can use. ApiVersions must return exactly these ranges, and
 * the tests run each API in every version of its range.
 */
export const SERVED: Readonly<Record<number, readonly [oldest: number, newest: number]>> = Object.fromEntries(
  servedApis('broker').map(({ key, min, max }) => [key, [min, max]]),
)

export const versionsOf = (key: ApiKey): number[] => {
  const [oldest, newest] = SERVED[key]!
  return Array.from({ length: newest - oldest + 1 }, (_, index) => oldest + index)
}

export type RequestOf<Key extends ApiKey> = ApiOf<Key>['request']['Input']
export type ResponseOf<Key extends ApiKey> = ApiOf<Key>['response']['T']

/** A connection to the broker. Each response is matched to its request by the order of arrival. */
export class Wire {
  readonly socket: Socket
  readonly closed: Promise<void>
  isClosed = false
  readonly #frames = new FrameReader(2 ** 30)
  readonly #waiting: { resolve: (frame: Buffer) => void; reject: (error: Error) => void }[] = []
  readonly #arrived: Buffer[] = []
  #correlationId = 1000

  constructor(socket: Socket) {
    this.socket = socket
    socket.on('data', (chunk: Buffer) => {
      this.#frames.push(chunk)
      for (let frame = this.#frames.take(); frame !== undefined; frame = this.#frames.take()) {
        const waiting = this.#waiting.shift()
        if (waiting) waiting.resolve(frame)
        else this.#arrived.push(frame)
      }
    })
    // On some operating systems, the socket emits an error when the connection is closed. The tests only care about the
    // close.
    socket.on('error', () => {})
    this.closed = new Promise((resolve) => {
      socket.on('close', () => {
        this.isClosed = true
        for (const { reject } of this.#waiting.splice(0)) reject(new Error('the broker closed the connection'))
        resolve()
      })
    })
  }

  static open(port: number): Promise<Wire> {
    return new Promise((resolve, reject) => {
      const socket = connect({ port, host: '127.0.0.1' }, () => resolve(new Wire(socket)))
      socket.once('error', reject)
    })
  }

  /** Returns the next response without its size prefix. Rejects if the connection closes first. */
  frame(): Promise<Buffer> {
    const arrived = this.#arrived.shift()
    if (arrived) return Promise.resolve(arrived)
    if (this.isClosed) return Promise.reject(new Error('the broker closed the connection'))
    return new Promise((resolve, reject) => this.#waiting.push({ resolve, reject }))
  }

  write(...chunks: readonly Buffer[]): void {
    for (const chunk of chunks) this.socket.write(chunk)
  }

  /** Sends a request and decodes its response. Rejects if decoding does not consume all bytes of the response. */
  async send<Key extends ApiKey>(
    key: Key,
    version: number,
    body: RequestOf<Key>,
    { clientId = 'test' }: { clientId?: string } = {},
  ): Promise<ResponseOf<Key>> {
    const api = apiByKey(key)
    const correlationId = this.#correlationId++
    this.write(...encodeRequest(api, version, correlationId, clientId, body as never))
    const reader = new Reader(await this.frame())
    const header = ResponseHeader.decode(reader, responseHeaderVersion(key, version)!)
    if (header.correlationId !== correlationId) {
      throw new Error(`got response ${header.correlationId}, expected ${correlationId}`)
    }
    const response = api.response.decode(reader, version)
    if (reader.remaining > 0) throw new Error(`${reader.remaining} bytes after the response to ${api.name} v${version}`)
    return response as ResponseOf<Key>
  }

  close(): void {
    this.socket.destroy()
  }
}

/** Returns an encoded request with its size in front. */
export function requestBytes<Key extends ApiKey>(key: Key, version: number, body: RequestOf<Key>): Buffer {
  return Buffer.concat(encodeRequest(apiByKey(key), version, 7, 'test', body as never))
}

/** Returns a request frame with any API key, version and body, valid or not. */
export function rawRequest(
  key: number,
  version: number,
  correlationId: number,
  body: Buffer = Buffer.alloc(0),
): Buffer {
  const clientId = Buffer.from('raw')
  const frame = Buffer.alloc(4 + 10 + clientId.length)
  frame.writeInt32BE(10 + clientId.length + body.length, 0)
  frame.writeInt16BE(key, 4)
  frame.writeInt16BE(version, 6)
  frame.writeInt32BE(correlationId, 8)
  frame.writeInt16BE(clientId.length, 12)
  clientId.copy(frame, 14)
  return Buffer.concat([frame, body])
}

/**
 * A broker that runs in the test's process, with real sockets and a temporary data directory. The object also holds an
 * open client connection to the broker.
 */
export class TestBroker {
  readonly broker: RunningBroker
  readonly wire: Wire
  readonly #wires: Wire[]

  private constructor(broker: RunningBroker, wire: Wire) {
    this.broker = broker
    this.wire = wire
    this.#wires = [wire]
  }

  /** Starts a broker that stops at the end of the test. */
  static async start(t: Test, options: BrokerOptions = {}): Promise<TestBroker> {
    const broker = await startBroker(options.config?.listeners ? options : { host: '127.0.0.1', ...options })
    const test = new TestBroker(broker, await Wire.open(broker.port))
    t.teardown(() => test.stop())
    return test
  }

  get port(): number {
    return this.broker.port
  }

  /** @param clientSoftwareName if given, the connection names its library */
  async connect(clientSoftwareName?: string): Promise<Wire> {
    const wire = await Wire.open(this.port)
    this.#wires.push(wire)
    if (clientSoftwareName) await wire.send(API_KEY.API_VERSIONS, 3, { clientSoftwareName, clientSoftwareVersion: '1' })
    return wire
  }

  send<Key extends ApiKey>(key: Key, version: number, body: RequestOf<Key>): Promise<ResponseOf<Key>> {
    return this.wire.send(key, version, body)
  }

  async createTopic(name: string, numPartitions = 1, configs: Readonly<Record<string, string>> = {}): Promise<string> {
    const { topics } = await this.send(API_KEY.CREATE_TOPICS, 7, {
      topics: [{ name, numPartitions, replicationFactor: 1, assignments: [], configs: configEntries(configs) }],
    })
    const { errorCode, topicId } = topics[0]!
    if (errorCode !== 0) throw new Error(`creating ${name}: ${errorName(errorCode)}`)
    return topicId
  }

  /** Produces one batch to one partition, and returns that partition's entry in the response. */
  async produce(
    topic: string,
    partition: number,
    records: Buffer,
    {
      version = 9,
      acks = -1,
      wire = this.wire,
      clientId = 'test',
      transactionalId = null,
    }: { version?: number; acks?: number; wire?: Wire; clientId?: string; transactionalId?: string | null } = {},
  ) {
    const topicData = [{ name: topic, partitionData: [{ index: partition, records }] }]
    const body = { transactionalId, acks, timeoutMs: 10_000, topicData }
    const answer = await wire.send(API_KEY.PRODUCE, version, body, { clientId })
    return answer.responses[0]!.partitionResponses[0]!
  }

  /** Fetches from one partition, without a session. */
  async fetch(
    topic: string,
    partition: number,
    fetchOffset: number,
    { version = 11, maxWaitMs = 0, minBytes = 0, maxBytes = 1 << 20, isolationLevel = 0, wire = this.wire } = {},
  ) {
    const partitions = [{ partition, fetchOffset, partitionMaxBytes: maxBytes }]
    const body = {
      maxWaitMs,
      minBytes,
      maxBytes,
      isolationLevel,
      topics: [{ topic, partitions }],
      forgottenTopicsData: [],
    }
    const { responses } = await wire.send(API_KEY.FETCH, version, body)
    return responses[0]!.partitions[0]!
  }

  /** Returns whether the broker still responds, both on the existing connection `this.wire` and on a new connection. */
  async isResponding(): Promise<boolean> {
    const wire = await this.connect()
    for (const one of [this.wire, wire]) {
      const { errorCode } = await one.send(API_KEY.API_VERSIONS, 3, SOFTWARE)
      if (errorCode !== 0) return false
    }
    wire.close()
    return true
  }

  async stop(): Promise<void> {
    for (const wire of this.#wires) wire.close()
    await this.broker.stop()
  }
}

export const SOFTWARE = { clientSoftwareName: 'test', clientSoftwareVersion: '1' }

export const configEntries = (configs: Readonly<Record<string, string>>) =>
  Object.entries(configs).map(([name, value]) => ({ name, value }))

/** Returns a batch with one record for each value. By default the records have the current time as their timestamp. */
export function batchOf(
  values: readonly (string | null)[],
  options: Partial<BatchInput> & { timestamp?: number } = {},
) {
  const { timestamp = Date.now(), ...rest } = options
  const records = values.map((value) => ({ timestamp, key: null, value: value === null ? null : Buffer.from(value) }))
  return buildBatch({ records, ...rest })
}

/** Returns the value of each record in the given batches, which must be in message format v2. */
export function valuesOf(records: Buffer | null): (string | null)[] {
  const values: (string | null)[] = []
  for (const batch of batches(records ?? Buffer.alloc(0)))
    for (const { value } of readRecords(batch)) values.push(value?.toString() ?? null)
  return values
}
