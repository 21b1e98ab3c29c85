import t, { type Test } from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { Codec, compress } from '../../protocol/compression/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { ZERO_UUID } from '../../protocol/wire/uuid.ts'
import { renderMetrics } from '../../src/node/metrics/render.ts'
import { GuardedNode } from './authorization.ts'
import { SOFTWARE, Wire } from './harness.ts'

const { NONE, THROTTLING_QUOTA_EXCEEDED, UNKNOWN_SUBSCRIPTION_ID, INVALID_RECORD, INVALID_REQUEST } = ErrorCode

const varint = (value: number): number[] => (value < 128 ? [value] : [(value & 127) | 128, ...varint(value >> 7)])

/** Encodes a length-delimited Protobuf field, whose content is text or nested fields. */
function field(number: number, ...parts: (Buffer | string)[]): Buffer {
  const bytes = Buffer.concat(parts.map((part) => Buffer.from(part)))
  return Buffer.concat([Buffer.from([number * 8 + 2, ...varint(bytes.length)]), bytes])
}

function point(value: number, attributes: Record<string, string> = {}): Buffer {
  const asDouble = Buffer.alloc(9, 4 * 8 + 1)
  asDouble.writeDoubleLE(value, 1)
  const pairs = Object.entries(attributes).map(([key, text]) => field(7, field(1, key), field(2, field(1, text))))
  return field(1, asDouble, ...pairs)
}

const CUMULATIVE_AND_MONOTONIC = Buffer.from([16, 2, 24, 1])
const gauge = (name: string, ...points: Buffer[]) => field(2, field(1, name), field(5, Buffer.concat(points)))
const sum = (name: string, one: Buffer) => field(2, field(1, name), field(7, one, CUMULATIVE_AND_MONOTONIC))
const report = (...metrics: Buffer[]) => field(1, field(2, ...metrics))

async function start(t: Test) {
  const node = await GuardedNode.start(t, { 'allow.everyone.if.no.acl.found': 'true' })
  const subscribe = async (resourceName: string, values: Record<string, string>) => {
    const configs = Object.entries(values).map(([name, value]) => ({ name, value }))
    const resources = [{ resourceType: 16, resourceName, configs }]
    const { responses } = await node.ask(API_KEY.ALTER_CONFIGS, 2, { resources, validateOnly: false })
    t.equal(responses[0]!.errorCode, NONE)
  }
  const connect = async (clientId: string) => {
    const wire = await Wire.open(node.broker.listeners[0]!.advertised.port)
    t.teardown(() => wire.close())
    await wire.send(API_KEY.API_VERSIONS, 3, SOFTWARE)
    const get = (clientInstanceId: string) =>
      wire.send(API_KEY.GET_TELEMETRY_SUBSCRIPTIONS, 0, { clientInstanceId }, { clientId })
    const subscription = await get(ZERO_UUID)
    const push = async (metrics: Buffer, fields = {}) => {
      const { clientInstanceId, subscriptionId } = subscription
      const request = { clientInstanceId, subscriptionId, terminating: false, compressionType: 0, metrics, ...fields }
      return (await wire.send(API_KEY.PUSH_TELEMETRY, 0, request, { clientId })).errorCode
    }
    return { subscription, push, getAgain: () => get(subscription.clientInstanceId) }
  }
  const shown = async () => {
    const { text } = await renderMetrics(node.broker.components!.telemetry.metrics())
    return text.split('\n').filter((line) => /^(# TYPE )?(org_|client_|odradek_)/.test(line))
  }
  return { node, subscribe, connect, shown }
}

t.test('client telemetry', async (t) => {
  const { node, subscribe, connect, shown } = await start(t)

  await t.test('the telemetry APIs are advertised once a subscription exists', async (t) => {
    const offered = async () =>
      (await node.ask(API_KEY.API_VERSIONS, 3, SOFTWARE)).apiKeys.filter(({ apiKey }) => apiKey === 71 || apiKey === 72)
    t.equal((await offered()).length, 0)
    await subscribe('producers', { metrics: 'org.apache.kafka.producer.', 'interval.ms': '200000' })
    t.equal((await offered()).length, 2)
  })

  await t.test(
    'if several subscriptions match a client, the broker requests the metrics of all those subscriptions from the client',
    async (t) => {
      await subscribe('orders', { metrics: 'app.', 'interval.ms': '100000', match: 'client_id=orders-\\d+' })
      await subscribe('all', { metrics: '*', match: 'client_id=all(?!-but).*,client_software_name=test' })
      const asked = async (clientId: string) => {
        const { requestedMetrics, pushIntervalMs } = (await connect(clientId)).subscription
        return [requestedMetrics, pushIntervalMs]
      }
      t.strictSame(await asked('orders-1'), [['app.', 'org.apache.kafka.producer.'], 100_000])
      t.strictSame(await asked('my-orders-1'), [['org.apache.kafka.producer.'], 200_000])
      t.strictSame(await asked('all-in'), [['*'], 200_000])
      t.strictSame(await asked('all-but'), [['org.apache.kafka.producer.'], 200_000])
    },
  )

  await t.test("a subscription selects clients by patterns in Java's syntax", async (t) => {
    const patterns = ['(?i)PROBE', 'p.*+', '\\p{Alpha}+', '[a-z&&[^x]]+']
    const match = ['probe', ...patterns].map((pattern) => `client_id=${pattern}`).join(',')
    await subscribe('java', { metrics: 'probed', match })
    t.strictSame((await connect('probe')).subscription.requestedMetrics, ['org.apache.kafka.producer.', 'probed'])
  })

  await t.test(
    'pushed metrics that match a subscription are exposed in Prometheus format, with labels that identify the client',
    async (t) => {
      const { subscription, push } = await connect('orders-2')
      const metrics = report(
        sum('org.apache.kafka.producer.record.send.total', point(7, { topic: 'a"b', client_id: 'forged' })),
        gauge('app.queue-size', point(-1.5, { 'node.id': '1', __name__: 'up' }), point(Number.NaN), point(1 / 0)),
        gauge('org.apache.kafka.consumer.lag', point(1)),
      )
      t.equal(await push(compress(Codec.ZSTD, metrics), { compressionType: Codec.ZSTD }), NONE)
      const client = `client_id="orders-2",client_instance_id="${subscription.clientInstanceId}"`
      t.strictSame(await shown(), [
        '# TYPE odradek_telemetry_clients gauge',
        'odradek_telemetry_clients 1',
        '# TYPE odradek_telemetry_dropped_series_total counter',
        'odradek_telemetry_dropped_series_total 1',
        '# TYPE org_apache_kafka_producer_record_send_total counter',
        `org_apache_kafka_producer_record_send_total{topic="a\\"b",${client}} 7`,
        '# TYPE client_app_queue_size gauge',
        `client_app_queue_size{node_id="1",${client}} -1.5`,
      ])
    },
  )

  await t.test(
    'a second metrics push within the push interval is throttled, unless the client is terminating',
    async (t) => {
      const { push, getAgain } = await connect('early')
      t.equal((await getAgain()).errorCode, THROTTLING_QUOTA_EXCEEDED)
      t.equal(await push(report()), NONE)
      t.equal(await push(report()), THROTTLING_QUOTA_EXCEEDED)
      t.equal(await push(report(), { terminating: true }), NONE)
      t.equal(await push(report(), { terminating: true }), INVALID_REQUEST)
    },
  )

  await t.test('a client must fetch its subscription again after the subscription has changed', async (t) => {
    const { push, getAgain } = await connect('changed')
    await subscribe('changed', { metrics: 'x', match: 'client_id=changed' })
    t.equal(await push(report()), UNKNOWN_SUBSCRIPTION_ID)
    const { requestedMetrics, subscriptionId } = await getAgain()
    t.strictSame(requestedMetrics, ['org.apache.kafka.producer.', 'x'])
    t.equal(await push(report(), { subscriptionId }), NONE)
  })

  await t.test('metrics pushes that are too large or malformed are refused', async (t) => {
    const push = async (metrics: Buffer, fields = {}) => (await connect('all')).push(metrics, fields)
    const large = Buffer.alloc(2 ** 20 + 1)
    t.equal(await push(large), ErrorCode.TELEMETRY_TOO_LARGE)
    t.equal(await push(compress(Codec.GZIP, large), { compressionType: Codec.GZIP }), ErrorCode.TELEMETRY_TOO_LARGE)
    t.equal(await push(report(), { compressionType: 5 }), ErrorCode.UNSUPPORTED_COMPRESSION_TYPE)
    t.equal(await push(report(), { compressionType: Codec.GZIP }), INVALID_RECORD)
    t.equal(await push(report(gauge('a', point(1))).subarray(0, -1)), INVALID_RECORD)
    t.equal(await push(report(), { clientInstanceId: ZERO_UUID }), INVALID_REQUEST)
  })

  await t.test('the broker keeps only a limited number of time series from a huge metrics push', async (t) => {
    const points = Array.from({ length: 5000 }, (_, index) => point(1, { n: String(index) }))
    t.equal(await (await connect('all')).push(report(gauge('many', ...points))), NONE)
    const { length } = (await shown()).filter((line) => line.startsWith('client_many{'))
    t.ok(length > 3000 && length < 4000, `${length} series`)
  })
})

t.test(
  'when a subscription changes, a client can fetch the new subscription without being throttled, and the broker drops the metrics that the client pushed earlier',
  async (t) => {
    const { subscribe, connect, shown } = await start(t)
    await subscribe('app', { metrics: 'app.', 'interval.ms': '200000' })
    const { push, getAgain } = await connect('orders')
    t.equal(await push(report(gauge('app.queue', point(1)))), NONE)
    await subscribe('app', { metrics: 'other.', 'interval.ms': '200000' })
    t.match(await getAgain(), { errorCode: NONE, requestedMetrics: ['other.'] })
    t.notMatch((await shown()).join('\n'), 'client_app_queue')
  },
)
