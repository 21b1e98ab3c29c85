import { DecodeError } from './errors.ts'

/**
 * This file reads the metrics that clients push to the broker (KIP-714). They arrive as MetricsData, a Protobuf message
 * of OpenTelemetry. Only metrics of the types gauge and sum are read.
 */

type Attribute = readonly [key: string, value: string]

export interface DataPoint {
  readonly name: string
  /** True if the metric is a counter: a total since the client's start, which never decreases. */
  readonly isCounter: boolean
  /** The labels that describe the client rather than one data point. OpenTelemetry calls them resource attributes. */
  readonly ofResource: readonly Attribute[]
  readonly attributes: readonly Attribute[]
  readonly value: number
}

/** Field numbers of opentelemetry/proto/metrics/v1/metrics.proto and common.proto. */
const METRICS_DATA = { resourceMetrics: 1 }
const RESOURCE_METRICS = { resource: 1, scopeMetrics: 2 }
const RESOURCE = { attributes: 1 }
const SCOPE_METRICS = { metrics: 2 }
const METRIC = { name: 1, gauge: 5, sum: 7 }
const GAUGE_OR_SUM = { dataPoints: 1, temporality: 2, isMonotonic: 3 }
const DATA_POINT = { asDouble: 4, asInt: 6, attributes: 7 }
const KEY_VALUE = { key: 1, value: 2 }
const ANY_VALUE = { string: 1 }
const CUMULATIVE = 2

/**
 * Yields the data points of the metrics whose names pass `isWanted`. Only string attributes are kept. Histograms and
 * summaries are skipped, because no Kafka client sends them.
 * @throws DecodeError if `metricsData` is not valid Protobuf
 */
export function* dataPoints(metricsData: Buffer, isWanted: (name: string) => boolean): Generator<DataPoint> {
  for (const resourceMetrics of messagesIn(metricsData, METRICS_DATA.resourceMetrics)) {
    const ofResource = attributesIn(messageIn(resourceMetrics, RESOURCE_METRICS.resource), RESOURCE.attributes)
    for (const scopeMetrics of messagesIn(resourceMetrics, RESOURCE_METRICS.scopeMetrics)) {
      for (const metric of messagesIn(scopeMetrics, SCOPE_METRICS.metrics)) {
        const name = messageIn(metric, METRIC.name).toString()
        if (isWanted(name)) yield* pointsOf(metric, name, ofResource)
      }
    }
  }
}

function* pointsOf(metric: Buffer, name: string, ofResource: readonly Attribute[]): Generator<DataPoint> {
  const sum = messageIn(metric, METRIC.sum)
  const isCounter =
    fieldIn(sum, GAUGE_OR_SUM.temporality) === CUMULATIVE && fieldIn(sum, GAUGE_OR_SUM.isMonotonic) === 1
  for (const point of messagesIn(sum.length > 0 ? sum : messageIn(metric, METRIC.gauge), GAUGE_OR_SUM.dataPoints)) {
    const [asDouble, asInt] = [messageIn(point, DATA_POINT.asDouble), messageIn(point, DATA_POINT.asInt)]
    if (asDouble.length !== 8 && asInt.length !== 8) continue
    const value = asDouble.length === 8 ? asDouble.readDoubleLE() : Number(asInt.readBigInt64LE())
    yield { name, isCounter, ofResource, attributes: attributesIn(point, DATA_POINT.attributes), value }
  }
}

const attributesIn = (message: Buffer, number: number): Attribute[] =>
  [...messagesIn(message, number)].flatMap((pair) => {
    const text = fieldIn(messageIn(pair, KEY_VALUE.value), ANY_VALUE.string)
    return Buffer.isBuffer(text) ? [[messageIn(pair, KEY_VALUE.key).toString(), text.toString()] as const] : []
  })

const EMPTY = Buffer.alloc(0)

/** Returns the bytes of the Protobuf field with this number, or an empty buffer if `message` has no such field. */
function messageIn(message: Buffer, number: number): Buffer {
  const value = fieldIn(message, number)
  return Buffer.isBuffer(value) ? value : EMPTY
}

function* messagesIn(message: Buffer, number: number): Generator<Buffer> {
  for (const value of valuesIn(message, number)) if (Buffer.isBuffer(value)) yield value
}

const fieldIn = (message: Buffer, number: number): Buffer | number | undefined => valuesIn(message, number).next().value

/** The size in bytes of each protobuf wire type that has a fixed size. */
const FIXED_BYTES: Readonly<Record<number, number>> = { 1: 8, 5: 4 }
const VARINT = 0
const LENGTH_DELIMITED = 2

/**
 * Yields each value of the Protobuf field with this number in `message`. A varint is yielded as a number, and any other
 * value as bytes.
 */
function* valuesIn(message: Buffer, number: number): Generator<Buffer | number, undefined> {
  let at = 0
  const varint = (): number => {
    for (let value = 0, factor = 1; at < message.length && factor < 2 ** 70; factor *= 128) {
      const byte = message[at++]!
      value += (byte & 127) * factor
      if (byte < 128) return value
    }
    throw new DecodeError('a varint of the metrics has no end')
  }
  while (at < message.length) {
    const tag = varint()
    const [isWanted, wireType] = [Math.floor(tag / 8) === number, tag % 8]
    if (wireType === VARINT) {
      const value = varint()
      if (isWanted) yield value
      continue
    }
    const length = wireType === LENGTH_DELIMITED ? varint() : FIXED_BYTES[wireType]
    if (length === undefined || length > message.length - at)
      throw new DecodeError('the metrics are no protocol buffer')
    at += length
    if (isWanted) yield message.subarray(at - length, at)
  }
}
