import t from 'tap'
import { ErrorCode, ProtocolError } from '../../../protocol/errors.ts'
import { buildMessageSet } from '../../../protocol/records/legacy.ts'
import { DiskError } from '../../../src/base/disk.ts'
import { clusterWithTopic, ROUNDS_MS } from '../cluster.ts'
import { offsets } from '../world.ts'

/** Broker 2 has two records without leader epochs. The first is committed, and the leader has another second one. */
async function withoutEpochs() {
  const c = await clusterWithTopic({ brokers: 2, topic: { replicas: [1, 2], leader: -1 } })
  for (const id of [1, 2]) {
    const partition = c.node(id).partition()
    const records = ['same', `of ${id}`].map((value, offset) => ({
      offset,
      timestamp: c.time.wallMs(),
      key: null,
      value: Buffer.from(value),
    }))
    partition.log.appendAsFollower(buildMessageSet({ magic: 1, records }), { leaderEpoch: 0 })
    c.node(id).replicas.writer.add(partition)
    await c.time.settle()
    partition.log.highWatermark = 1
  }
  return { c, follower: c.node(2), log: c.node(2).partition().log }
}

t.test(
  'a log without leader epochs is truncated to its high watermark, even if the first attempt is given up',
  async (t) => {
    const { c, follower, log } = await withoutEpochs()
    const truncate = log.truncate.bind(log)
    let attempts = 0
    log.truncate = async (...args) => ++attempts > 1 && truncate(...args)
    const fetchOffsets: number[] = []
    follower.onFetch = (request) => {
      for (const { partitions } of request.topics) fetchOffsets.push(partitions[0]!.fetchOffset)
      return request
    }
    c.change({ leader: 1 })
    await c.run(ROUNDS_MS)
    t.strictSame([attempts, fetchOffsets[0], c.bytes(2)], [2, 1, c.bytes(1)])
    t.match(follower.logs.environment.setAside.list(), [{ reason: 'unconfirmed' }])
  },
)

t.test('a follower whose truncation fails does not acknowledge the records that it should have removed', async (t) => {
  for (const error of [new DiskError('EIO', 'truncate: EIO'), new ProtocolError(ErrorCode.KAFKA_STORAGE_ERROR)]) {
    const { c, follower, log } = await withoutEpochs()
    log.truncate = () => Promise.reject(error)
    c.change({ leader: 1 })
    await c.run(ROUNDS_MS)
    t.strictSame([c.node(1).partition().highWatermark, follower.replicas.fetchers!.failedPartitions], [1, 1])
  }
})

t.test('a truncation that fails after a new leader epoch has begun does not stop that epoch', async (t) => {
  const { c, log } = await withoutEpochs()
  const { truncate } = log
  log.truncate = () => Promise.reject(new ProtocolError(ErrorCode.KAFKA_STORAGE_ERROR))
  c.change({ leader: 1 })
  log.truncate = truncate
  c.change({ leader: 1 })
  await c.run(ROUNDS_MS)
  t.strictSame(c.bytes(2), c.bytes(1))
})

t.test('a follower keeps its log if it cannot continue from tiered storage', async (t) => {
  const stores = [
    { refused: 1, historyFor: () => Promise.reject(new ProtocolError(ErrorCode.KAFKA_STORAGE_ERROR)) },
    { refused: 0, historyFor: async () => ({ logStartOffset: 0, offset: 9, epochs: [], producerSnapshot: undefined }) },
  ]
  for (const { refused, historyFor } of stores) {
    const c = await clusterWithTopic()
    await c.settled(c.append(['a']))
    Object.defineProperty(c.node(2).partition().log, 'tiering', { value: { historyFor } })
    c.node(2).onAnswer = () => ({ errorCode: ErrorCode.OFFSET_MOVED_TO_TIERED_STORAGE })
    void c.append(['b'])
    await c.run(ROUNDS_MS)
    t.strictSame([offsets([c.bytes(2)]), c.node(2).replicas.fetchers!.refused], [[0], refused])
  }
})

t.test("a follower that is elected while it asks for the leader's offsets keeps its log", async (t) => {
  const c = await clusterWithTopic()
  await c.settled(c.append(['a']))
  const [link] = c.node(2).links
  link!.listOffsets = async () => {
    c.change({ leader: 2 })
    return { topics: [{ partitions: [{ errorCode: ErrorCode.NONE, offset: 0 }] }] } as never
  }
  c.node(2).onAnswer = () => ({ errorCode: ErrorCode.OFFSET_OUT_OF_RANGE })
  void c.append(['b'])
  await c.run(ROUNDS_MS)
  t.strictSame([c.leader().id, offsets([c.bytes(2)])], [2, [0]])
})
