import { randomBytes } from 'node:crypto'
import { Admin, Consumer, Producer, stringDeserializers } from '@platformatic/kafka'

export const name = 'platformatic'
export const codecs = ['none', 'gzip', 'snappy', 'lz4', 'zstd']

const settings = (bootstrap) => ({
  clientId: 'compat-platformatic',
  bootstrapBrokers: bootstrap.split(','),
  retries: 20,
  retryDelay: 100,
  connectTimeout: 5000,
})

export const connectAdmin = (bootstrap, options = {}) => new Admin({ ...settings(bootstrap), ...options })
/** Returns a producer whose keys, values and headers must be Buffers. */
export const connectProducer = (bootstrap, options = {}) => new Producer({ ...settings(bootstrap), ...options })
export const connectConsumer = (bootstrap, options = {}) =>
  new Consumer({
    ...settings(bootstrap),
    groupId: `g-${randomBytes(4).toString('hex')}`,
    maxWaitTime: 100,
    minBytes: 1,
    sessionTimeout: 10_000,
    rebalanceTimeout: 10_000,
    heartbeatInterval: 200,
    ...options,
  })

export async function withAdmin(bootstrap, use) {
  const admin = connectAdmin(bootstrap)
  try {
    return await use(admin)
  } finally {
    await admin.close()
  }
}

const toBytes = (value) =>
  value === null || value === undefined || Buffer.isBuffer(value) ? value : Buffer.from(value)

/** Produces `messages`, each of which is { key, value, headers, partition, timestamp } with strings or Buffers. */
export async function produce({
  bootstrap,
  topic,
  messages,
  codec = 'none',
  acks = -1,
  producer: given,
  options = {},
}) {
  const producer = given ?? connectProducer(bootstrap)
  try {
    return await producer.send({
      messages: messages.map(({ key, value, headers, timestamp, ...rest }) => ({
        ...rest,
        ...(timestamp !== undefined && { timestamp: BigInt(timestamp) }),
        topic,
        key: toBytes(key) ?? undefined,
        value: toBytes(value) ?? undefined,
        headers: new Map(Object.entries(headers ?? {}).map(([header, text]) => [Buffer.from(header), toBytes(text)])),
      })),
      compression: codec,
      acks,
      ...options,
    })
  } finally {
    if (!given) await producer.close()
  }
}

/**
 * Reads `count` messages, by default in a new consumer group and with keys and values as Buffers.
 *
 * @param settleMs if set, reading continues after `count` messages, until none has arrived for this long
 * @param stream options for the client library's consume()
 */
export async function consume({
  bootstrap,
  topic,
  count,
  settleMs = 0,
  mode = 'earliest',
  stream: streamOptions = {},
  onReady,
  options = {},
}) {
  const consumer = connectConsumer(bootstrap, options)
  const received = []
  try {
    const stream = await consumer.consume({
      topics: [topic],
      mode,
      ...(mode === 'committed' ? { fallbackMode: 'earliest' } : {}),
      ...streamOptions,
    })
    await new Promise((resolve, reject) => {
      let settle
      const check = () => {
        if (received.length < count) return
        clearTimeout(settle)
        settle = setTimeout(resolve, settleMs)
      }
      stream.on('error', reject)
      stream.on('data', (message) => {
        received.push(message)
        check()
      })
      if (onReady) stream.once('fetch', () => Promise.resolve(onReady(stream)).catch(reject))
      if (count === 0) check()
    })
    await stream.close()
    return received
  } finally {
    await consumer.close(true)
  }
}

/**
 * Writes `messages` for the suite compat/clients/between-clients. Each message has the form that `readAll` returns: { key, value, headers
 * }, with the data given as strings or null.
 */
export async function writeAll({ bootstrap, topic, messages, codec }) {
  await produce({ bootstrap, topic, messages, codec })
}

export async function readAll({ bootstrap, topic, count }) {
  const received = await consume({ bootstrap, topic, count, options: { deserializers: stringDeserializers } })
  return received.map(({ offset, key, value, headers }) => ({
    offset: Number(offset),
    key: key ?? null,
    value: value ?? null,
    headers: Object.fromEntries([...headers].map(([header, text]) => [header, text ?? null])),
  }))
}
