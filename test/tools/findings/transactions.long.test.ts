import t from 'tap'
import { API_KEY } from '../../../protocol/api/index.ts'
import { batchOf, Wire } from '../../api/harness.ts'
import { runCommand, wordsOf } from '../../entry/cli/command.ts'
import { until } from '../../until.ts'
import { start } from '../controls/setup.ts'
import { consume, doctor, fetched, KEEP_SESSIONS, kindsOf, onlyFinding, producerOf, send } from './setup.ts'

t.test('a transaction that no coordinator knows is reported as hanging once it is 15 minutes old', async (t) => {
  // Partition verification is turned off, so that a producer can write transactional records without the transaction
  // coordinator knowing of them.
  const config = { 'transaction.partition.verification.enable': 'false' }
  const { broker, kafka } = await start(t, { young: {}, old: {} }, { config })
  const wire = await Wire.open(broker.port)
  t.teardown(() => wire.close())
  for (const [name, producerId, ageMinutes] of [
    ['young', 7, 5],
    ['old', 8, 20],
  ] as const) {
    const timestamp = Date.now() - ageMinutes * 60_000
    const records = batchOf(['v'], { producerId, producerEpoch: 0, baseSequence: 0, isTransactional: true, timestamp })
    const topicData = [{ name, partitionData: [{ index: 0, records }] }]
    await wire.send(API_KEY.PRODUCE, 9, { transactionalId: name, acks: -1, timeoutMs: 30_000, topicData })
    await consume(t, kafka, name, { groupId: name })
  }
  await fetched(broker)
  t.match(await onlyFinding(t, broker), {
    kind: 'open-transaction',
    topic: 'old',
    summary: /producer 8 hangs/,
    advice: `Abort it: odradek transactions abort --topic old --partition 0 --start-offset 0 -b ${broker.bootstrapServers}`,
  })
})

t.test('doctor says how many open transactions it has skipped if there are more than 200', async (t) => {
  const config = { 'transaction.partition.verification.enable': 'false' }
  const { broker } = await start(t, { orders: 201 }, { config })
  const wire = await Wire.open(broker.port)
  t.teardown(() => wire.close())
  const partitions = Array.from({ length: 201 }, (_, partition) => ({
    partition,
    fetchOffset: 0,
    partitionMaxBytes: 1000,
  }))
  for (const { partition: index } of partitions) {
    const records = batchOf(['v'], { producerId: index, producerEpoch: 0, baseSequence: 0, isTransactional: true })
    const topicData = [{ name: 'orders', partitionData: [{ index, records }] }]
    await wire.send(API_KEY.PRODUCE, 9, { transactionalId: `t${index}`, acks: -1, timeoutMs: 30_000, topicData })
  }
  const topics = [{ topic: 'orders', partitions }]
  await wire.send(API_KEY.FETCH, 12, { maxWaitMs: 0, minBytes: 0, isolationLevel: 1, topics, forgottenTopicsData: [] })
  const { stdout } = await doctor(broker.bootstrapServers)
  t.match(stdout, '1 open transaction could not be checked. The limit is 200 at a time.')
})

t.test('a transaction is named once its producer has gone and a reader waits, and its advice ends it', async (t) => {
  const { broker, kafka } = await start(t, { orders: {} })
  const producer = await producerOf(t, kafka, { transactionalId: 'run-1' })
  await send(await producer.transaction(), 'orders')
  await broker.produce('orders', ['next'])
  const handled: string[] = []
  const eachMessage = async ({ message }: { message: { value: Buffer | null } }) =>
    void handled.push(`${message.value}`)
  const early = await consume(t, kafka, 'orders', { eachMessage })
  await fetched(broker)
  await broker.clock.advance('5s', KEEP_SESSIONS)
  t.same(await kindsOf(broker), [], 'its producer is connected')
  await Promise.all([producer.disconnect(), early.disconnect()])
  await runCommand([
    'consume',
    'orders',
    '--exit',
    '--isolation-level',
    'read_committed',
    '-b',
    broker.bootstrapServers,
  ])
  await broker.clock.advance('5s')
  await until(async () => (await kindsOf(broker)).length === 0)
  await consume(t, kafka, 'orders', { eachMessage })
  const { summary, evidence, advice } = await onlyFinding(t, broker)
  t.equal(summary, 'The producer of run-1 has gone, and its open transaction holds up the readers of orders.')
  t.match(evidence.at(-1), /^Its coordinator aborts it in \d+ seconds\.$/)
  t.same(handled, [])
  const terminate = wordsOf(advice.slice(advice.indexOf('odradek'))).slice(1)
  t.match(await runCommand(terminate), { code: 0 })
  await until(() => handled.length > 0)
  t.same([handled, await kindsOf(broker)], [['next'], []])
  t.match(await runCommand(terminate), { code: 1, stderr: 'run-1 has no open transaction' })
})

t.test('such a transaction is named if its waiting reader comes after many others', async (t) => {
  const { broker, kafka } = await start(t, { orders: {} })
  const producer = await producerOf(t, kafka, { transactionalId: 'run-1' })
  await send(await producer.transaction(), 'orders')
  await producer.disconnect()
  const topics = [{ topic: 'orders', partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1000 }] }]
  const read = async (isolationLevel: number) => {
    const wire = await Wire.open(broker.port)
    t.teardown(() => wire.close())
    await wire.send(API_KEY.FETCH, 12, { maxWaitMs: 0, minBytes: 0, isolationLevel, topics, forgottenTopicsData: [] })
    return wire
  }
  for (let readers = 0; readers < 20; readers++) await read(0)
  await broker.clock.advance('5s')
  t.same(await kindsOf(broker), [])
  const waiting = await read(1)
  t.match(await onlyFinding(t, broker), { kind: 'open-transaction', transactionalId: 'run-1' })
  waiting.close()
  await until(async () => (await kindsOf(broker)).length === 0)
})

t.test('such a transaction is named too if it holds the offsets for which a group waits', async (t) => {
  const { broker, kafka } = await start(t, { orders: {} })
  await consume(t, kafka, 'orders')
  const producer = await producerOf(t, kafka, { transactionalId: 'run-1' })
  const topics = [{ topic: 'orders', partitions: [{ partition: 0, offset: '0' }] }]
  await (await producer.transaction()).sendOffsets({ consumerGroupId: 'billing', topics })
  await producer.disconnect()
  await broker.clock.advance('5s', KEEP_SESSIONS)
  t.same(await kindsOf(broker), [])
  // Unlike librdkafka and Java, kafkajs does not ask for stable offsets.
  const wire = await Wire.open(broker.port)
  t.teardown(() => wire.close())
  const request = { groupId: 'billing', topics: [{ name: 'orders', partitionIndexes: [0] }], requireStable: true }
  await wire.send(API_KEY.OFFSET_FETCH, 7, request)
  t.match(await onlyFinding(t, broker), {
    summary: /holds up group billing/,
    groupId: 'billing',
    transactionalId: 'run-1',
  })
})
