import t, { type Test } from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { buildBatch } from '../../protocol/records/build.ts'
import { SHARE_STATE_TOPIC } from '../../src/api/internal-topics.ts'
import { RESOURCE } from '../../src/metadata/image.ts'
import { coordinatorLog } from '../../src/node/broker/coordinator-log.ts'
import { batchOf } from '../api/harness.ts'
import { type ClusterSpec, type ScenarioCluster, scenario } from './cluster.ts'

const MIB = 1 << 20
const VALUE = 'v'.repeat(40_000)
const SMALL_SEGMENTS = { 'internal.segment.bytes': '100000' }
const SINGLE = { brokers: 1, topics: { t: {} } }

async function onSmallDisks(t: Test, spec: ClusterSpec, ids?: readonly number[]): Promise<ScenarioCluster> {
  const c = await scenario(t, spec)
  for (const { id, disk } of c.world.nodes) if (ids?.includes(id) ?? true) disk.capacityBytes = MIB
  await c.run(1500)
  return c
}

const write = (c: ScenarioCluster, topic = 't', id = 1) => c.outcome(c.produce(id, [VALUE], { topic }))

/** Returns the number of records that were taken, and the first refusal. */
async function fill(c: ScenarioCluster) {
  for (let count = 0; ; count++) {
    const refusal = await write(c)
    if (refusal.errorCode !== ErrorCode.NONE) return { count, refusal }
  }
}

async function commit(c: ScenarioCluster): Promise<number> {
  await c.ask(1, API_KEY.FIND_COORDINATOR, { key: 'g', keyType: 0 }, { version: 3 })
  await c.run(1000)
  const topics = [{ name: 't', partitions: [{ partitionIndex: 0, committedOffset: 1, committedMetadata: '' }] }]
  const body = { groupId: 'g', memberId: '', generationIdOrMemberEpoch: -1, topics }
  const answer = await c.ask(c.partition('__consumer_offsets').leader, API_KEY.OFFSET_COMMIT, body, { version: 9 })
  return answer.topics[0]!.partitions[0]!.errorCode
}

t.test('equal disks that are full refuse producers, and serve everything that makes room', async (t) => {
  const onAll = { replicas: [[1, 2, 3]] }
  const c = await onSmallDisks(t, { topics: { t: onAll, other: onAll } })
  const { count, refusal } = await fill(c)
  t.match(refusal, { errorCode: ErrorCode.KAFKA_STORAGE_ERROR, errorMessage: /disk of broker 1 is full/ })
  t.equal((await c.read(1)).length, count)
  t.equal(await commit(c), ErrorCode.NONE)
  await c.run(3000)
  const { offset } = c.image
  await c.run(10_000)
  t.equal(c.image.offset, offset, 'the metadata log does not grow, and no broker steps back')

  const topics = [{ name: 't', partitions: [{ partitionIndex: 0, offset: -1 }] }]
  await c.ask(1, API_KEY.DELETE_RECORDS, { topics, timeoutMs: 5000 })
  await c.run(3000)
  t.ok((await fill(c)).count >= count - 1, 'DeleteRecords frees the active segment')
  await c.ask(1, API_KEY.DELETE_TOPICS, { topicNames: ['t'], timeoutMs: 5000 }, { version: 5 })
  await c.run(3000)
  t.equal((await write(c, 'other')).errorCode, ErrorCode.NONE, 'a deleted topic frees its space at once')
})

t.test('a broker with the only full disk steps back until it has room', async (t) => {
  const c = await onSmallDisks(t, {}, [1])
  await fill(c)
  await c.until(() => c.replica(2).isLeader, 'broker 2 leads', 10_000)
  await c.run(4000)
  for (let left = 10; left > 0; left--) t.equal((await write(c, 't', 2)).errorCode, ErrorCode.NONE)
  c.node(1).disk.capacityBytes = 4 * MIB
  await c.until(() => c.replica(1).isLeader, 'broker 1 leads again')
  t.ok(c.bytes(1) === c.bytes(2))
})

t.test('a write that waits for a full follower is answered when that one steps back', async (t) => {
  const c = await onSmallDisks(t, { controllers: 1 }, [3])
  const { disk } = c.node(3)
  disk.capacityBytes = disk.usedBytes
  t.equal((await c.outcome(c.produce(1, [VALUE], { timeoutMs: 10_000 }))).errorCode, ErrorCode.NONE)
})

t.test('a node outlasts a disk without a free byte, starts on it, and applies a lower retention', async (t) => {
  const c = await onSmallDisks(t, { brokers: 1, topics: { t: { configs: SMALL_SEGMENTS } } })
  const { disk } = c.node(1)
  const { count } = await fill(c)
  for (const end of [() => c.stop(1), () => c.node(1).kill('written')]) {
    disk.capacityBytes = disk.usedBytes
    await end()
    disk.capacityBytes = disk.usedBytes
    await c.boot(1)
  }
  t.equal(c.replica(1).highWatermark, count)
  await c.createTopic('new', { partitions: 20 })
  t.equal((await write(c, 'new')).errorCode, ErrorCode.KAFKA_STORAGE_ERROR)
  t.equal(await c.configure(RESOURCE.TOPIC, 't', { 'retention.bytes': '100000' }), ErrorCode.NONE)
  await c.run(3000)
  for (const topic of ['t', 'new']) t.equal((await write(c, topic)).errorCode, ErrorCode.NONE)
})

t.test('a burst that is larger than the disk does not overrun it', async (t) => {
  const c = await onSmallDisks(t, SINGLE)
  const answers = await c.outcome(Promise.all(Array.from({ length: 40 }, () => c.produce(1, [VALUE]))))
  await c.run(2000)
  t.equal((await c.read(1)).length, answers.filter(({ errorCode }) => errorCode === ErrorCode.NONE).length)
})

t.test(
  'the limit of a log directory removes the oldest segments, and spares compacted and internal topics',
  async (t) => {
    const topics = { kept: {}, old: {}, t: {} }
    const c = await scenario(t, { brokers: 1, topics, config: { 'odradek.log.dir.retention.bytes': String(MIB) } })
    const removed: object[] = []
    c.world.onNodeLog = (_, what, fields) => what.startsWith('removed the oldest segment') && removed.push(fields!)
    await c.createTopic(SHARE_STATE_TOPIC)
    const state = c.replica(1, SHARE_STATE_TOPIC)
    await c.outcome(coordinatorLog(c.components(1).broker!.replicas, SHARE_STATE_TOPIC).append(0, batchOf(['state'])))
    for (const topic of ['kept', 'old']) await write(c, topic)
    await c.configure(RESOURCE.TOPIC, 'kept', { 'cleanup.policy': 'compact,delete' })
    for (let left = 40; left > 0; left--) {
      await write(c)
      await c.run(400)
    }
    await c.run(1000)
    const [kept, old, recent] = Object.keys(topics).map((topic) => c.bytes(1, topic).length / 2)
    t.ok(kept! > VALUE.length && old === 0)
    t.ok(kept! + recent! <= MIB && recent! > 0.7 * MIB)
    t.equal(state.log.logStartOffset, 0)
    t.match(removed.slice(0, 2), [
      { topic: 'old', start: 0, end: 1 },
      { topic: 't', start: 0 },
    ])
    t.notOk(
      c
        .node(1)
        .disk.paths()
        .some((path) => path.endsWith('.deleted')),
    )
  },
)

t.test('a limit that compacted topics alone exceed removes nothing', async (t) => {
  const config = { 'odradek.log.dir.retention.bytes': String(MIB) }
  const c = await scenario(t, {
    brokers: 1,
    topics: { t: {}, kept: { configs: { 'cleanup.policy': 'compact' } } },
    config,
  })
  const record = { timestamp: 0, key: Buffer.from('k'), value: Buffer.alloc(0.75 * MIB) }
  const topicData = [{ name: 'kept', partitionData: [{ index: 0, records: buildBatch({ records: [record] }) }] }]
  for (const acks of [1, -1]) await c.ask(1, API_KEY.PRODUCE, { acks, timeoutMs: 1000, topicData }, { version: 9 })
  await write(c)
  await c.run(3000)
  t.ok(c.replica(1, 'kept').log.sizeBytes > MIB)
  t.equal((await c.read(1)).length, 1)
})
