import t from 'tap'
import { API_KEY } from '../../../protocol/api/index.ts'
import { batchOf, Wire } from '../../api/harness.ts'
import { start } from '../instruments/setup.ts'
import { consume, doctor, fetched, onlyFinding } from './setup.ts'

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
