import type { GetTelemetrySubscriptionsResponse } from '../../../protocol/api/71-get-telemetry-subscriptions.ts'
import type { PushTelemetryRequest } from '../../../protocol/api/72-push-telemetry.ts'
import { crc32c } from '../../../protocol/checksum.ts'
import { Codec, decompress, isCodec } from '../../../protocol/compression/index.ts'
import { DecodeError, ErrorCode, ProtocolError } from '../../../protocol/errors.ts'
import { dataPoints } from '../../../protocol/otlp-metrics.ts'
import { ONE_UUID, ZERO_UUID } from '../../../protocol/wire/uuid.ts'
import type { ConfigOf } from '../../base/config.ts'
import { counter, gauge, type Metric } from '../../base/metrics.ts'
import type { System } from '../../base/ports.ts'
import { randomUuid } from '../../base/random.ts'
import type { ClientConnection } from '../../base/request.ts'
import type { MetadataImage } from '../../metadata/image.ts'
import type { apiConfig } from '../config.ts'
import type { RequestContext } from '../handler.ts'
import { metricsOf, type Series, seriesOf } from './series.ts'
import { isWanted, Subscriptions, type Wanted } from './subscriptions.ts'

/**
 * The maximum number of clients that are tracked, as in Apache Kafka. At the limit, the client that has been silent for
 * the longest time is evicted.
 */
const MAX_CLIENTS = 16_384
/** An inactive client is forgotten after three push intervals, but never sooner than this. */
const MIN_EXPIRY_MS = 60_000
/** The memory limit for the stored metrics of all clients together. */
const MAX_BYTES = 16 * 2 ** 20
/** The memory limit for the stored metrics of one client. */
const MAX_CLIENT_BYTES = 2 ** 20
/**
 * The compression codecs that clients may use when they push their metrics, in order of preference. Java clients skip
 * codecs that they cannot load.
 */
const CODECS = [Codec.ZSTD, Codec.LZ4, Codec.GZIP, Codec.SNAPPY]

export interface ClientTelemetryOptions extends Pick<System, 'clock' | 'random'> {
  readonly config: ConfigOf<typeof apiConfig>
  image(): MetadataImage
  /** Returns the part of their full limits that the metrics of clients may take. */
  scale(): number
}

interface Client {
  connection: ClientConnection
  wanted: Wanted
  subscriptionId: number
  expiresMs: number
  /** Time of the last request that was not throttled. */
  acceptedMs: number
  /**
   * The request that the client should send next: GetTelemetrySubscriptions (`get`) or PushTelemetry (`push`). The
   * expected request is never throttled. Any other request must wait for the push interval.
   */
  expected: 'get' | 'push' | undefined
  isTerminating: boolean
  series: readonly Series[]
}

/**
 * Tells clients which metrics the subscriptions ask for, and stores the metrics that each client has pushed most
 * recently (KIP-714).
 */
export class ClientTelemetry {
  readonly #options: ClientTelemetryOptions
  /** The clients by client instance id, in the order of their last requests. */
  readonly #clients = new Map<string, Client>()
  readonly #subscriptions = new Subscriptions()
  #bytes = 0
  #droppedSeries = 0
  #sweptMs = 0

  constructor(options: ClientTelemetryOptions) {
    this.#options = options
  }

  get #scale(): number {
    return this.#options.scale()
  }

  get heldBytes(): number {
    return this.#bytes
  }

  get hasSubscriptions(): boolean {
    return this.#subscriptions.existIn(this.#options.image().configs)
  }

  /** Answers GetTelemetrySubscriptions. @throws ProtocolError THROTTLING_QUOTA_EXCEEDED if the client asks too often */
  subscribe(askedId: string, context: RequestContext): typeof GetTelemetrySubscriptionsResponse.Input {
    const clientInstanceId = askedId === ZERO_UUID ? randomUuid(this.#options.random) : askedId
    const client = this.#client(clientInstanceId, context)
    this.#admit(client, 'get')
    client.expected = 'push'
    return {
      throttleTimeMs: 0,
      errorCode: ErrorCode.NONE,
      clientInstanceId,
      subscriptionId: client.subscriptionId,
      acceptedCompressionTypes: CODECS,
      pushIntervalMs: client.wanted.intervalMs,
      telemetryMaxBytes: this.#options.config['telemetry.max.bytes'],
      // Clients are asked for cumulative totals, whereas Apache Kafka asks for deltas. Prometheus needs totals, and
      // totals stay correct when a client switches to another broker.
      deltaTemporality: false,
      requestedMetrics: [...client.wanted.metrics],
    }
  }

  /**
   * Stores the metrics of a PushTelemetry request.
   * @throws ProtocolError if the request is invalid or throttled, or has an outdated subscription id
   */
  push(request: PushTelemetryRequest, context: RequestContext): void {
    const { clientInstanceId, subscriptionId, compressionType, terminating } = request
    if (clientInstanceId === ZERO_UUID || clientInstanceId === ONE_UUID)
      throw new ProtocolError(ErrorCode.INVALID_REQUEST)
    const client = this.#client(clientInstanceId, context)
    if (client.isTerminating) throw new ProtocolError(ErrorCode.INVALID_REQUEST)
    client.isTerminating = terminating
    if (!terminating) this.#admit(client, 'push')
    const isCurrent = subscriptionId === client.subscriptionId
    client.expected = isCurrent && isCodec(compressionType) ? undefined : 'get'
    if (!isCurrent) throw new ProtocolError(ErrorCode.UNKNOWN_SUBSCRIPTION_ID)
    if (!isCodec(compressionType)) throw new ProtocolError(ErrorCode.UNSUPPORTED_COMPRESSION_TYPE)
    if (request.metrics.length > 0) this.#store(client, this.#seriesIn(request, client, context))
  }

  metrics(): Metric[] {
    this.#sweep()
    const reporting = [...this.#clients.values()].filter(({ series }) => series.length > 0)
    return [
      gauge('odradek_telemetry_clients', 'Clients whose metrics this broker shows.', reporting.length),
      counter('odradek_telemetry_dropped_series_total', 'Reported series that are not shown.', this.#droppedSeries),
      ...metricsOf(reporting.flatMap(({ series }) => series)),
    ]
  }

  /** Returns the state of a client, after bringing it up to date with the current metrics subscriptions. */
  #client(id: string, { clientId, connection }: RequestContext): Client {
    const nowMs = this.#options.clock.monotonicMs()
    if (nowMs - this.#sweptMs > MIN_EXPIRY_MS) this.#sweep()
    const wanted = this.#subscriptions.wantedOf(this.#options.image().configs, {
      client_instance_id: id,
      client_id: clientId,
      client_software_name: connection.softwareName,
      client_software_version: connection.softwareVersion,
      client_source_address: connection.remote.host,
      client_source_port: String(connection.remote.port),
    })
    // The subscription id is a checksum, so that all brokers compute the same id and a client can report to any of
    // them.
    const subscriptionId = crc32c(Buffer.from(JSON.stringify([id, wanted]))) | 0
    const known = this.#clients.get(id)
    const isSame = known?.subscriptionId === subscriptionId && !isGone(known, nowMs)
    if (!isSame) this.#forget(id)
    const fresh = { acceptedMs: Number.NEGATIVE_INFINITY, expected: undefined, isTerminating: false, series: [] }
    const expiresMs = nowMs + Math.max(MIN_EXPIRY_MS, 3 * wanted.intervalMs)
    const client = { ...(isSame ? known : fresh), connection, wanted, subscriptionId, expiresMs }
    this.#clients.delete(id)
    this.#clients.set(id, client)
    if (this.#clients.size > this.#scale * MAX_CLIENTS) this.#forget(this.#clients.keys().next().value!)
    return client
  }

  #admit(client: Client, request: 'get' | 'push'): void {
    const nowMs = this.#options.clock.monotonicMs()
    // Throttle requests that arrive before the push interval is over. The elapsed time is rounded up, because clients
    // measure in whole milliseconds and can be a fraction early.
    if (client.expected !== request && Math.ceil(nowMs - client.acceptedMs) < client.wanted.intervalMs)
      throw new ProtocolError(ErrorCode.THROTTLING_QUOTA_EXCEEDED)
    client.acceptedMs = nowMs
  }

  #seriesIn(request: PushTelemetryRequest, client: Client, { clientId }: RequestContext): Series[] {
    const maxBytes = this.#options.config['telemetry.max.bytes']
    if (request.metrics.length > maxBytes) throw new ProtocolError(ErrorCode.TELEMETRY_TOO_LARGE)
    const ofClient = { client_id: clientId, client_instance_id: request.clientInstanceId }
    const kept: Series[] = []
    let freeBytes = Math.min(MAX_CLIENT_BYTES, this.#scale * MAX_BYTES - this.#bytes + bytesOf(client.series))
    try {
      const metricsData = decompress(request.compressionType, request.metrics, { maxBytes })
      for (const point of dataPoints(metricsData, (name) => isWanted(client.wanted, name))) {
        // Values of NaN are skipped. Java clients report NaN for an average that has no samples.
        if (Number.isNaN(point.value)) continue
        const series = freeBytes > 0 ? seriesOf(point, ofClient) : undefined
        freeBytes -= series?.bytes ?? 0
        if (series !== undefined && freeBytes >= 0) kept.push(series)
        else this.#droppedSeries += 1
      }
    } catch (error) {
      if (!(error instanceof ProtocolError || error instanceof DecodeError)) throw error
      const isTooLarge = error instanceof ProtocolError && error.code === ErrorCode.MESSAGE_TOO_LARGE
      throw new ProtocolError(isTooLarge ? ErrorCode.TELEMETRY_TOO_LARGE : ErrorCode.INVALID_RECORD)
    }
    return kept
  }

  #store(client: Client, series: readonly Series[]): void {
    this.#bytes += bytesOf(series) - bytesOf(client.series)
    client.series = series
  }

  #forget(id: string): void {
    this.#bytes -= bytesOf(this.#clients.get(id)?.series ?? [])
    this.#clients.delete(id)
  }

  #sweep(): void {
    this.#sweptMs = this.#options.clock.monotonicMs()
    for (const [id, client] of this.#clients) if (isGone(client, this.#sweptMs)) this.#forget(id)
  }
}

/**
 * Returns whether a client's stored metrics can be dropped. Metrics are normally dropped as soon as the client
 * disconnects, because the client will report to another broker. If the client has announced that it is terminating, no
 * other broker will get a report, so the metrics are kept until they expire.
 */
const isGone = ({ expiresMs, connection, isTerminating }: Client, nowMs: number): boolean =>
  nowMs >= expiresMs || (connection.isOpen === false && !isTerminating)

const bytesOf = (series: readonly Series[]): number => series.reduce((sum, { bytes }) => sum + bytes, 0)
