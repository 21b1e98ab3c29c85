import t from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { batchOf } from '../api/harness.ts'
import { numbered, type TieredTopic, tiered } from './harness.ts'

async function loseDisk({ cluster }: TieredTopic): Promise<void> {
  await cluster.stop(1)
  cluster.node(1).replaceDisk()
  await cluster.boot(1)
}

function restore({ cluster }: TieredTopic, acceptsLoss = false) {
  const options = { owner: undefined, acceptsLoss, async awaitBrokers() {} }
  return cluster.outcome(cluster.components(1).broker!.tiering!.restore(options))
}

t.test('a restore brings a topic back with its id, configs and offsets, and downloads no records', async (t) => {
  const topic = await tiered(t)
  const { cluster, bucket } = topic
  await cluster.createTopic('gone', { configs: { 'remote.storage.enable': 'true' } })
  await topic.fill()
  await topic.truncate(4)
  await topic.delete('gone')
  await topic.rounds()
  const { id } = cluster.topic()
  await loseDisk(topic)
  bucket.faults = (_, key) => (key.endsWith('.log') ? { failure: 'refused' } : undefined)
  t.has(await restore(topic), { length: 1, 0: { name: 't', partitions: 1 } })
  bucket.faults = () => undefined
  t.equal(await restore(topic), undefined)
  await topic.write(numbered(9, 16))
  await topic.offloaded()
  t.same([cluster.topic().id, await topic.offset(-2), await topic.read(4)], [id, 4, numbered(4, 16)])
})

t.test('a transaction whose marker was not uploaded is aborted', async (t) => {
  const topic = await tiered(t, { config: { 'transaction.partition.verification.enable': 'false' } })
  const { cluster } = topic
  const producer = { producerId: 7, producerEpoch: 0 }
  const header = {
    ...producer,
    baseSequence: 0,
    isTransactional: true,
    timestamp: Math.floor(cluster.world.time.wallMs()),
  }
  const topicData = [{ name: 't', partitionData: [{ index: 0, records: batchOf(numbered(0, 1), header) }] }]
  await cluster.ask(1, API_KEY.PRODUCE, { transactionalId: 'a', acks: -1, timeoutMs: 1000, topicData }, { version: 9 })
  await topic.write(numbered(1, 4))
  const marker = { producerId: 7n, producerEpoch: 0, transactionResult: true, coordinatorEpoch: 0 }
  await cluster.ask(1, API_KEY.WRITE_TXN_MARKERS, {
    markers: [{ ...marker, topics: [{ name: 't', partitionIndexes: [0] }] }],
  })
  await topic.offloaded()
  await loseDisk(topic)
  await restore(topic)
  t.has(await topic.poll(0), { lastStableOffset: 4, abortedTransactions: [{ firstOffset: 0 }] })
})

t.test('a store that is empty, foreign or incomplete is refused, and stays as it is', async (t) => {
  const topic = await tiered(t)
  const { objects } = topic.bucket
  await topic.fill()
  await t.rejects(restore(topic), /has used tiered storage already/)
  await loseDisk(topic)
  const intact = new Map(objects)
  const [, middle, last] = topic.keys('.rsm-manifest')
  const refuses = async (message: RegExp, change: () => unknown) => {
    change()
    const before = new Map(objects)
    await t.rejects(restore(topic), message)
    t.same(objects, before)
    objects.clear()
    for (const [key, bytes] of intact) objects.set(key, bytes)
  }
  await refuses(/memory is empty/, () => objects.clear())
  await refuses(/lists no tiered topics/, () =>
    objects.delete([...objects.keys()].find((key) => key.includes('owners'))!),
  )
  await refuses(/t-0 lacks the offsets 3 to 5 in the store/, () => objects.delete(middle!))
  await refuses(/t-0 lacks the offsets 3 to 5, since .* is not a segment manifest/, () =>
    objects.set(middle!, Buffer.from('{}')),
  )
  await refuses(/t-0 lacks its offsets from 6 on/, () => objects.set(last!, Buffer.alloc(9)))
  objects.delete(middle!)
  await restore(topic, true)
  t.same(await topic.read(), [...numbered(0, 3), ...numbered(6, 9)])
})
