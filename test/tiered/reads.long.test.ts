import t from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { batches } from '../../protocol/records/batch.ts'
import { filler } from '../../src/log/state/damage/copies.ts'
import { batchOf } from '../api/harness.ts'
import { numbered, TIERED, tiered } from './harness.ts'

t.test('records that have left the disk are read from any offset, and found by their timestamps', async (t) => {
  const topic = await tiered(t)
  t.equal(await topic.offset(-5), -1)
  await topic.fill()
  t.equal(topic.keys().length, 3)
  for (let offset = 0; offset < 10; offset++) {
    t.same(await topic.read(offset), numbered(offset, 10))
    const [batch] = batches((await topic.poll(offset)).records!)
    t.equal(await topic.offset(batch!.maxTimestamp), offset)
    t.equal(await topic.offset(batch!.maxTimestamp + 1), offset < 9 ? offset + 1 : -1)
  }
  for (const [special, offset] of [
    [-1, 10],
    [-2, 0],
    [-3, 9],
    [-4, 9],
    [-5, 8],
    [-6, 9],
  ] as const)
    t.equal(await topic.offset(special), offset, `timestamp ${special}`)
  const metrics = Object.fromEntries(topic.tiering.metrics().map(({ name, samples }) => [name, samples[0]?.value]))
  t.has(metrics, {
    kafka_server_brokertopicmetrics_remotecopyrequests_total: 3,
    kafka_server_brokertopicmetrics_remotecopylagsegments: 0,
    kafka_server_brokertopicmetrics_remotelogsizebytes: 3 * topic.bucket.objects.get(topic.keys()[0]!)!.length,
  })
})

t.test('a consumer gets no two empty batches in a row from the store', async (t) => {
  const topic = await tiered(t, { topic: { 'internal.segment.bytes': '400' } })
  await topic.write(['first'])
  const leaderEpoch = topic.log.latestEpoch
  for (const offset of [1, 2, 3])
    topic.log.appendAsFollower(filler(offset, offset + 1, leaderEpoch).bytes, { leaderEpoch })
  await topic.fill()
  t.ok(topic.log.localLogStartOffset > 4)
  const { records } = await topic.poll(0)
  t.same([...batches(records!)].map(({ baseOffset }) => baseOffset).slice(0, 3), [0, 3, 4])
})

t.test('ListOffsets names the last uploaded offset also after its record is deleted', async (t) => {
  const topic = await tiered(t)
  await topic.fill()
  for (const start of [4, 9, 10]) {
    await topic.truncate(start)
    t.equal(await topic.offset(-5), 8, `from ${start} on`)
    await topic.rounds()
    t.equal(await topic.offset(-5), 8, 'and after the store is cleared')
  }
  t.equal((await topic.listOffset(-5)).leaderEpoch, -1)
})

t.test('a read that takes longer than remote.fetch.max.wait.ms serves a later Fetch', async (t) => {
  const topic = await tiered(t)
  await topic.fill()
  const requests: string[] = []
  topic.bucket.faults = (operation, key) => {
    if (key.startsWith('t-')) requests.push(operation)
    return { delayMs: 1200 }
  }
  let empty = 0
  while ((await topic.poll(1)).records!.length === 0 && empty < 10) empty++
  t.ok(empty > 1 && empty < 10, `${empty} empty answers`)
  t.same(requests, ['get', 'read'])
  topic.bucket.faults = () => ({ delayMs: 25_000 })
  await topic.poll(6)
  await topic.cluster.run(21_000)
  t.equal((await topic.poll(6)).errorCode, ErrorCode.KAFKA_STORAGE_ERROR, 'a store that hangs is reported')
})

t.test('a sequential reader waits for a slow store only a few times, and an idle cache is freed', async (t) => {
  const topic = await tiered(t)
  await topic.fill(61)
  const { time } = topic.cluster.world
  const cached = () =>
    topic.tiering.metrics().find(({ name }) => name === 'odradek_remote_cache_bytes')!.samples[0]!.value
  topic.bucket.faults = () => ({ delayMs: 1000 })
  const startMs = time.monotonicMs()
  t.same(await topic.read(), numbered(0, 61))
  t.ok(time.monotonicMs() - startMs < 5000, '20 segments take less simulated time than 5 requests')
  t.ok(cached() > 0)
  await topic.cluster.run(41_000)
  t.equal(cached(), 0)
})

t.test(
  'one Fetch of many partitions gets local records at once, and the others from a slow store in turn',
  async (t) => {
    const topic = await tiered(t)
    const { cluster } = topic
    const unread = new Set(Array.from({ length: 30 }, (_, index) => index))
    await cluster.createTopic('wide', { partitions: unread.size, configs: { ...TIERED, 'local.retention.bytes': '0' } })
    await topic.write(['local'])
    for (const index of unread) await cluster.outcome(cluster.produce(1, [`of ${index}`], { topic: 'wide', index }))
    await cluster.until(
      () => [...unread].every((index) => cluster.replica(1, 'wide', index).log.sizeBytes === 0),
      'uploads',
    )
    topic.bucket.faults = () => ({ delayMs: 700 })
    const fromStart = (partition: number) => ({ partition, fetchOffset: 0, partitionMaxBytes: 1 << 20 })
    for (let round = 0; unread.size > 0 && round < 20; round++) {
      const topics = [
        { topic: 't', partitions: [fromStart(0)] },
        { topic: 'wide', partitions: [...unread].reverse().map(fromStart) },
      ]
      const body = { maxWaitMs: 500, minBytes: 1, topics, forgottenTopicsData: [] }
      const { responses } = await cluster.ask(1, API_KEY.FETCH, body, { version: 12, timeoutMs: 450 })
      for (const { partitionIndex, records } of responses[1]!.partitions)
        if (records?.includes(`of ${partitionIndex}`)) unread.delete(partitionIndex)
      await topic.rounds(1)
    }
    t.same([...unread], [])
  },
)

t.test('a store that fails or has lost an object gives an error, and local records stay readable', async (t) => {
  const topic = await tiered(t)
  await topic.fill()
  topic.bucket.faults = () => ({ failure: 'unavailable' })
  t.same(await topic.read(), ['KAFKA_STORAGE_ERROR'])
  t.equal(await topic.offset(1), 'KAFKA_STORAGE_ERROR')
  t.same(await topic.read(9), numbered(9, 10))
  topic.bucket.faults = () => undefined
  await topic.rounds(6)
  const key = topic.keys()[1]!
  const object = topic.bucket.objects.get(key)!
  topic.bucket.objects.delete(key)
  t.same(await topic.read(), [...numbered(0, 3), 'UNKNOWN_SERVER_ERROR'])
  topic.bucket.objects.set(key, object)
  await topic.rounds(6)
  t.same(await topic.read(), numbered(0, 10))
})

t.test('a damaged object is read up to the damage, and lost or damaged indexes only cost time', async (t) => {
  const topic = await tiered(t)
  await topic.fill()
  const { objects } = topic.bucket
  objects.delete(topic.keys('.index')[0]!)
  objects.get(topic.keys('.index')[1]!)!.writeInt32BE(5, 4)
  objects.get(topic.keys()[2]!)![140]! ^= 1
  for (const from of [2, 5]) t.same(await topic.read(from), [...numbered(from, 7), 'CORRUPT_MESSAGE'])
})

t.test('read_committed learns of an abort in a later segment, and fails if its index is lost', async (t) => {
  const topic = await tiered(t, { config: { 'transaction.state.log.num.partitions': '1' } })
  const { cluster } = topic
  const transactionalId = 'writer'
  await cluster.ask(1, API_KEY.FIND_COORDINATOR, { keyType: 1, coordinatorKeys: [transactionalId] })
  await topic.rounds()
  const { producerId, producerEpoch } = await cluster.ask(1, API_KEY.INIT_PRODUCER_ID, {
    transactionalId,
    transactionTimeoutMs: 60_000,
  })
  const timestamp = Math.floor(cluster.world.time.wallMs())
  const producer = { producerId: Number(producerId), producerEpoch, baseSequence: 0, isTransactional: true }
  const topicData = [
    { name: 't', partitionData: [{ index: 0, records: batchOf(['aborted'], { ...producer, timestamp }) }] },
  ]
  await cluster.ask(1, API_KEY.PRODUCE, { transactionalId, acks: -1, timeoutMs: 1000, topicData }, { version: 12 })
  await topic.write(numbered(1, 7))
  await topic.rounds()
  t.same(topic.keys(), [], 'nothing is uploaded while the transaction is open')
  await cluster.ask(1, API_KEY.END_TXN, { transactionalId, producerId, producerEpoch, committed: false })
  await topic.offloaded()
  t.match((await topic.poll(0)).abortedTransactions, [{ firstOffset: 0 }], 'the marker is on the disk')
  await topic.fill(3)
  t.match((await topic.poll(0)).abortedTransactions, [{ firstOffset: 0 }], 'the marker is in the store')
  await topic.restart('stop', () => topic.bucket.objects.delete(topic.keys('.txnindex')[0]!))
  t.equal((await topic.poll(0)).errorCode, ErrorCode.CORRUPT_MESSAGE)
})

t.test('uploads and reads keep to their rates', async (t) => {
  const config = {
    'remote.log.manager.copy.max.bytes.per.second': '200',
    'remote.log.manager.fetch.max.bytes.per.second': '200',
  }
  const topic = await tiered(t, { config })
  const { time } = topic.cluster.world
  for (const transfer of [() => topic.fill(), () => topic.read()]) {
    const startMs = time.monotonicMs()
    await transfer()
    t.ok(time.monotonicMs() - startMs > 2000, 'the third segment waits for the 438 bytes before it')
  }
})
