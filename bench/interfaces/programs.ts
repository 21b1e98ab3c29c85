// The programs for Node that the rows start: programs.js NAME ARGUMENT...
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'
import kafkajs from 'kafkajs'
import type { TestControls } from '../../src/tools/controls/controls.ts'
import { orderOf } from './orders.ts'
import { SHAPES, type ShapeName } from './shapes.ts'

const peer = createRequire(fileURLToPath(new URL('../../compat/features/records/package.json', import.meta.url)))
const clientOf = (address: string) => new kafkajs.Kafka({ brokers: [address], logLevel: kafkajs.logLevel.NOTHING })

async function producerOf(address: string): Promise<kafkajs.Producer> {
  const producer = clientOf(address).producer({ createPartitioner: kafkajs.Partitioners.DefaultPartitioner })
  await producer.connect()
  return producer
}

/** The bytes in front name the schema with the id 1, and for Protobuf its first message. */
function codecOf(
  format: string,
  shape: string,
): { front: Buffer; encode(json: object): Buffer; decode(bytes: Buffer): object } {
  const schemas = SHAPES[shape as ShapeName]
  if (format === 'Avro') {
    const type = peer('avsc').Type.forSchema(JSON.parse(schemas.Avro))
    return {
      front: Buffer.of(0, 0, 0, 0, 1),
      encode: (json) => type.toBuffer(json),
      decode: (bytes) => type.fromBuffer(bytes),
    }
  }
  const type = peer('protobufjs').parse(schemas.Protobuf, { keepCase: true }).root.lookupType('Value')
  return {
    front: Buffer.of(0, 0, 0, 0, 1, 0),
    encode: (json) => type.encode(type.fromObject(json)).finish(),
    decode: (bytes) => type.toObject(type.decode(bytes), { defaults: true, longs: String, enums: String }),
  }
}

/** Creates a group for each item of `topics`. kafkajs would have to join each group. */
async function commitOffsets(address: string, topics: readonly string[], indexes: readonly number[]): Promise<void> {
  // The peers must not pay for loading these modules.
  const { API_KEY } = await import('../../protocol/api/index.ts')
  const [connection] = await (await import('../connection.ts')).Connection.openMany(address, 1)
  const partitions = indexes.map((partitionIndex) => ({ partitionIndex, committedOffset: 0, committedMetadata: '' }))
  for (const [at, name] of topics.entries()) {
    const request = { groupId: `group-${at}`, generationIdOrMemberEpoch: -1, topics: [{ name, partitions }] }
    await connection!.call(API_KEY.FIND_COORDINATOR, 2, { key: request.groupId, keyType: 0 })
    while ((await connection!.call(API_KEY.OFFSET_COMMIT, 8, request)).topics[0]!.partitions[0]!.errorCode !== 0);
  }
  connection!.close()
}

const PROGRAMS: Record<string, (...args: string[]) => Promise<void>> = {
  async encode(address, format, shape) {
    const [producer, { front, encode }] = [await producerOf(address), codecOf(format, shape)]
    const messages: kafkajs.Message[] = []
    for await (const line of createInterface({ input: process.stdin }))
      if (messages.push({ value: Buffer.concat([front, encode(JSON.parse(line))]) }) === 2000)
        await producer.send({ topic: 'orders', messages: messages.splice(0) })
    await producer.send({ topic: 'orders', messages })
    await producer.disconnect()
  },

  async decode(address, format, shape, count) {
    const [consumer, { front, decode }] = [clientOf(address).consumer({ groupId: 'peer' }), codecOf(format, shape)]
    await consumer.subscribe({ topic: 'orders', fromBeginning: true })
    let left = Number(count)
    await consumer.run({
      async eachBatch({ batch: { messages } }) {
        const text = messages.map(({ value }) => `${JSON.stringify(decode(value!.subarray(front.length)))}\n`).join('')
        if (!process.stdout.write(text)) await once(process.stdout, 'drain')
        left -= messages.length
        if (left === 0) process.stdout.write('', () => process.exit())
      },
    })
  },

  /** Creates topics, and groups that each have the offsets of one topic. Topics of several partitions get a record in each. */
  async populate(address, topicCount, partitionCount, groupCount) {
    const names = Array.from({ length: Number(topicCount) }, (_, at) => `topic-${at}`)
    const partitions = Array.from({ length: Number(partitionCount) }, (_, at) => at)
    const [admin, producer] = [clientOf(address).admin(), await producerOf(address)]
    const messagesOf = (topic: string) =>
      partitions.map((partition) => ({ partition, key: `${topic}/${partition}`, value: '{}' }))
    for (let from = 0; from < names.length; from += 500) {
      const topics = names.slice(from, from + 500)
      const numPartitions = partitions.length
      await admin.createTopics({ topics: topics.map((topic) => ({ topic, numPartitions })), timeout: 60_000 })
      if (numPartitions > 1)
        await producer.sendBatch({ topicMessages: topics.map((topic) => ({ topic, messages: messagesOf(topic) })) })
    }
    await commitOffsets(
      address,
      Array.from({ length: Number(groupCount) }, (_, at) => names[at % names.length]!),
      partitions,
    )
    await Promise.all([admin.disconnect(), producer.disconnect()])
  },

  /** A test that starts its wait before or after kafkajs writes. */
  async wait(root, when, count) {
    const { startBroker } = createRequire(join(root, 'package.json'))('odradek')
    const broker = await startBroker({ topics: { orders: 3 } })
    const wait = () => broker.waitForMessages('orders', Number(count), { timeoutMs: 600_000 })
    const pending = when === 'before' ? wait() : undefined
    const producer = await producerOf(broker.bootstrapServers)
    for (let from = 0; from < Number(count); from += 100) {
      const messages = Array.from({ length: 100 }, (_, at) => ({ value: JSON.stringify(orderOf(from + at)) }))
      await producer.send({ topic: 'orders', messages })
    }
    await (pending ?? wait())
    await producer.disconnect()
    await broker.stop()
  },

  /** A test that reads the JSON on its standard input from its broker, and writes the CPU seconds of that to a file. */
  async read(root, reader, count, result) {
    const { startBroker } = createRequire(join(root, 'package.json'))('odradek')
    const broker = await startBroker({ topics: { orders: 1 } })
    await once(spawn('kcat', ['-P', '-t', 'orders', '-b', broker.bootstrapServers], { stdio: 'inherit' }), 'close')
    const before = process.cpuUsage()
    const messages = await (reader === 'kafkajs'
      ? readAll(broker.bootstrapServers, Number(count))
      : broker.topic('orders').messages())
    const { user, system } = process.cpuUsage(before)
    assert.equal(messages.length, Number(count))
    writeFileSync(result, `${(user + system) / 1e6}`)
    process.exit()
  },

  async load(root, load) {
    const { startBroker } = createRequire(join(root, 'package.json'))('odradek')
    await (await startBroker({ load, schemaRegistry: true })).stop()
  },

  /** Runs tests like the manual's first recipe, and writes the seconds that they take after the start to a file. */
  async suite(root, target, mode, count, result) {
    const fixtures = createRequire(join(root, 'package.json'))('odradek/node-test')
    const billing = mode === 'idle' ? { start: startBilling, idle: true } : startBilling
    const withTarget = target === 'cluster' ? fixtures.withCluster : fixtures.withBroker
    const test = withTarget({ topics: ['orders', 'invoices'], services: { billing } })
    let startMs: number | undefined
    for (let id = 0; id < Number(count); id++)
      test(`order ${id} gets an invoice`, async (context: Record<string, TestControls>) => {
        const running = context[target]!
        startMs ??= performance.now()
        await running.topic('orders').produce([{ key: `${id}`, value: orderOf(id) }])
        await running.waitForIdle()
        assert.partialDeepStrictEqual(await running.topic('invoices').messages(), [{ value: { id } }])
        if (id === Number(count) - 1) writeFileSync(result, `${(performance.now() - startMs) / 1000}`)
      })
  },
}

async function readAll(address: string, count: number): Promise<object[]> {
  const consumer = clientOf(address).consumer({ groupId: 'peer' })
  const { promise, resolve } = Promise.withResolvers<object[]>()
  const all: object[] = []
  await consumer.subscribe({ topic: 'orders', fromBeginning: true })
  await consumer.run({
    async eachBatch({ batch: { messages } }) {
      for (const { offset, key, value } of messages) all.push({ offset, key, value: JSON.parse(String(value)) })
      if (all.length === count) resolve(all)
    },
  })
  return promise
}

async function startBilling({ bootstrapServers }: { bootstrapServers: string }): Promise<() => Promise<unknown>> {
  const address = bootstrapServers.split(',')[0]!
  const [consumer, producer] = [clientOf(address).consumer({ groupId: 'billing' }), await producerOf(address)]
  await consumer.subscribe({ topic: 'orders' })
  await consumer.run({
    eachMessage: async ({ message: { key, value } }) =>
      void (await producer.send({ topic: 'invoices', messages: [{ key, value }] })),
  })
  return () => Promise.all([consumer.disconnect(), producer.disconnect()])
}

const [name, ...args] = process.argv.slice(2)
await PROGRAMS[name!]!(...args)
