import t, { type Test } from 'tap'
import { ELECTION_TYPE } from '../../protocol/api/43-elect-leaders.ts'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { segmentFile } from '../../src/log/file-names.ts'
import { REMOTE_METADATA_TOPIC } from '../../src/metadata/topic-names.ts'
import { MetadataPartition } from '../../src/tiered/metadata/metadata-partition.ts'
import { LocalLayout } from '../../src/tiered/store/local-layout.ts'
import { batchOf } from '../api/harness.ts'
import { numbered, type TieredTopic, tiered } from './harness.ts'
import { beginTransaction, endTransaction, simulated } from './restore/simulated.ts'

t.test('a new replica starts from the store with its producer state, and then leads the whole log', async (t) => {
  const topic = await tiered(t, { brokers: 2 })
  const { cluster } = topic
  const sendFirst = async () => {
    const header = {
      producerId: 7,
      producerEpoch: 0,
      baseSequence: 0,
      timestamp: Math.floor(cluster.world.time.wallMs()),
    }
    const topicData = [{ name: 't', partitionData: [{ index: 0, records: batchOf(numbered(0, 1), header) }] }]
    await cluster.ask(topic.leader, API_KEY.PRODUCE, { acks: -1, timeoutMs: 1000, topicData }, { version: 12 })
  }
  await sendFirst()
  await topic.write(numbered(1, 10))
  await topic.offloaded()
  await topic.reassign([2])
  await sendFirst()
  t.same(await topic.read(), numbered(0, 10), 'the repeated batch is recognized')
  t.equal(cluster.partition(REMOTE_METADATA_TOPIC).replicas.length, 2)
})

for (const [isOn, localStart] of [
  [false, 3],
  [true, 12],
] as const) {
  t.test(`with follower.fetch.last.tiered.offset.enable=${isOn} a new replica begins at ${localStart}`, async (t) => {
    const config = { 'follower.fetch.last.tiered.offset.enable': String(isOn) }
    const topic = await tiered(t, { brokers: 2, config, topic: { 'local.retention.bytes': '700' } })
    await topic.write(numbered(0, 13))
    await topic.rounds(10)
    await topic.reassign([1, 2])
    t.equal(topic.cluster.replica(2).log.localLogStartOffset, localStart)
    t.same(await topic.read(0, 2), numbered(0, 13))
  })
}

/** Kills broker 1, and elects broker 2, which was stopped. */
async function electUncleanly(topic: TieredTopic): Promise<void> {
  const { cluster } = topic
  cluster.node(1).kill('written')
  await cluster.boot(2)
  await cluster.until(() => cluster.hasController && topic.leader < 0, 'no leader')
  const topicPartitions = [{ topic: 't', partitions: [0] }]
  await cluster.ask(2, API_KEY.ELECT_LEADERS, {
    electionType: ELECTION_TYPE.UNCLEAN,
    topicPartitions,
    timeoutMs: 10_000,
  })
  await topic.rounds()
}

t.test('after an unclean election the leader continues behind the uploaded records that it lacks', async (t) => {
  const topic = await tiered(t, { brokers: 3, replicas: [1, 2] })
  const { cluster } = topic
  await topic.fill(7)
  await cluster.stop(2)
  await cluster.waitForController()
  await topic.write(numbered(7, 16, 'l'))
  await topic.offloaded()
  await electUncleanly(topic)
  await topic.write(numbered(15, 25))
  await topic.offloaded()
  await cluster.boot(1)
  await cluster.allInSync()
  const all = [...numbered(0, 7), ...numbered(7, 15, 'l'), ...numbered(15, 25)]
  for (const id of [1, 2]) t.same(await topic.read(0, id), all, `broker ${id}`)
})

for (const lost of [0, 1, 2]) {
  t.test(`such a leader hides an aborted transaction, with ${lost} of two producer snapshots damaged`, async (t) => {
    const topic = await simulated(t, { brokers: 3, replicas: [1, 2] })
    const { cluster, bucket } = topic
    await topic.write(numbered(0, 1))
    await cluster.stop(2)
    await cluster.waitForController()
    await beginTransaction(topic, 'abort', 7)
    await beginTransaction(topic, 'v0002', 8)
    await endTransaction(topic, true, 8)
    await topic.write(numbered(4, 6))
    await endTransaction(topic, false, 7)
    await topic.offloaded()
    const snapshots = topic.keys('.snapshot')
    t.equal(snapshots.length, 2)
    for (const key of snapshots.slice(2 - lost)) bucket.objects.get(key)![9]! ^= 1
    await electUncleanly(topic)
    t.has(await topic.poll(0), { lastStableOffset: 7, abortedTransactions: [{ producerId: 7, firstOffset: 1 }] })
  })
}

t.test(
  'if all snapshots are damaged, such a leader reads only the last segments, and waits for an operator',
  async (t) => {
    const topic = await simulated(t, { brokers: 3, replicas: [1, 2] })
    const { cluster, bucket } = topic
    await topic.write(numbered(0, 1))
    await cluster.stop(2)
    await cluster.waitForController()
    await topic.write(numbered(1, 19))
    await topic.offloaded()
    for (const key of topic.keys('.snapshot')) bucket.objects.get(key)![9]! ^= 1
    const read = new Set<string>()
    bucket.faults = (_, key) => void (key.endsWith('.log') && read.add(key))
    await electUncleanly(topic)
    t.same([...read], topic.keys().slice(-3))
    t.match((await topic.scrub('scrub')).losses, [{ start: 18, reason: /may count as committed/, isGivenUp: false }])
    await topic.rounds(100)
    t.ok(cluster.replica(2).awaitsStore)
    await topic.scrub('accept-loss')
    await cluster.until(() => !cluster.replica(2).awaitsStore, 'the leader serves')
    t.equal(await topic.offset(-1), 18)
  },
)

t.test('such a leader also waits if a transaction was open at damage, until the objects are back', async (t) => {
  const topic = await simulated(t, { brokers: 3, replicas: [1, 2] })
  const { cluster, bucket } = topic
  await topic.write(numbered(0, 1))
  await cluster.stop(2)
  await cluster.waitForController()
  await beginTransaction(topic, 'abort', 7)
  await topic.write(numbered(2, 6))
  await endTransaction(topic, false, 7)
  await topic.offloaded()
  const flip = () => {
    bucket.objects.get(topic.keys('.snapshot')[1]!)![9]! ^= 1
    bucket.objects.get(topic.keys('.log')[1]!)![73 + 70]! ^= 1
  }
  flip()
  await electUncleanly(topic)
  await topic.rounds(100)
  t.ok(cluster.replica(2).awaitsStore)
  flip()
  await cluster.until(() => !cluster.replica(2).awaitsStore, 'the leader serves')
  await topic.rounds()
  t.has(await topic.poll(0), { abortedTransactions: [{ producerId: 7, firstOffset: 1 }] })
})

/** Removes these files of the first local segment while the node is down. */
const loseAtLocalStart = (topic: TieredTopic, suffixes: readonly string[]): Promise<void> => {
  const { dir, localLogStartOffset } = topic.log
  return topic.restart('stop', () => {
    for (const suffix of suffixes) topic.cluster.node(1).disk.remove(segmentFile(dir, localLogStartOffset, suffix))
  })
}

for (const isCommit of [false, true])
  t.test(
    `a transaction across the local start stays ${isCommit ? 'committed' : 'aborted'} without snapshot and indexes`,
    async (t) => {
      const topic = await simulated(t)
      const expected = { errorCode: 0, abortedTransactions: isCommit ? [] : [{ producerId: 7, firstOffset: 1 }] }
      await topic.write(numbered(0, 1))
      await beginTransaction(topic, 'first')
      await topic.write(numbered(2, 3))
      await endTransaction(topic, isCommit)
      await topic.offloaded()
      t.equal(topic.log.localLogStartOffset, 3)
      topic.bucket.faults = (_, key) => (key.endsWith('.snapshot') ? { failure: 'unavailable' } : undefined)
      await loseAtLocalStart(topic, ['.snapshot', '.index', '.txnindex'])
      await topic.write(numbered(4, 9))
      await topic.rounds(10)
      t.equal((await topic.poll(0)).errorCode, ErrorCode.KAFKA_STORAGE_ERROR, 'while the store does not answer')
      t.same(await topic.read(4), numbered(4, 9))
      topic.bucket.faults = () => undefined
      await topic.offloaded()
      t.has(await topic.poll(0), expected)
    },
  )

t.test('so does one whose replica has other segments than the store', async (t) => {
  const topic = await simulated(t, { brokers: 3, replicas: [2, 1], topic: { 'local.retention.bytes': '-2' } })
  const { cluster } = topic
  const lead = (id: number) => topic.reassign([id])
  await topic.reassign([1, 2])
  await cluster.stop(2)
  await cluster.waitForController()
  await cluster.until(() => topic.leader === 1, 'broker 1 leads')
  await topic.write(numbered(0, 1))
  await beginTransaction(topic, 'first')
  await cluster.boot(2)
  await cluster.allInSync()
  cluster.replica(2).log.roll()
  await topic.write(numbered(2, 3))
  await endTransaction(topic, false)
  await topic.rounds(10)
  await lead(2)
  const { log } = topic
  log.tiering.offloadBelow(2)
  t.equal(log.localLogStartOffset, 2)
  await cluster.stop(2)
  for (const path of cluster.node(2).disk.paths())
    if (/\/t-0\/.*(snapshot|index)$/.test(path)) cluster.node(2).disk.remove(path)
  await cluster.boot(2)
  await cluster.allInSync()
  await topic.rounds(10)
  t.has(await topic.poll(0), { errorCode: 0, abortedTransactions: [{ producerId: 7, firstOffset: 1 }] })
})

t.test('the objects of a topic are removed although its only replica is down at the deletion', async (t) => {
  const topic = await tiered(t, { brokers: 3 })
  await topic.fill()
  await topic.cluster.stop(1)
  await topic.cluster.waitForController()
  await topic.delete()
  await t.resolves(topic.cluster.until(() => topic.keys('').length === 0, 'the objects are deleted'))
})

t.test("a follower that does not see the leader's objects keeps its segments", async (t) => {
  const topic = await tiered(t, { brokers: 2, replicas: [1, 2] })
  topic.bucket.faults = (_, __, host) => (host === 'n2' ? { failure: 'missing' } : undefined)
  await topic.fill()
  await topic.rounds(5)
  t.same(await topic.read(0, 2), numbered(0, 10))
  topic.bucket.faults = () => undefined
  await topic.offloaded(2)
})

t.test('uploads wait for as many brokers as the offsets topic needs', async (t) => {
  const topic = await tiered(t, { config: { 'offsets.topic.replication.factor': '2' } })
  await topic.write(numbered(0, 4))
  await topic.rounds()
  t.match(topic.tiering.status(), [{ remoteBytes: 0, lastError: /cannot create __remote_log_metadata/ }])
  topic.cluster.addNode(2).boot()
  await topic.offloaded()
  t.equal(topic.cluster.partition(REMOTE_METADATA_TOPIC).replicas.length, 2)
})

/** Elects a leader that lacks stored records and their snapshots. It serves, since it cannot read the metadata yet. */
async function servingUnawares(t: Test) {
  const topic = await simulated(t, { brokers: 3, replicas: [1, 2] })
  const { cluster, bucket } = topic
  await topic.write(numbered(0, 1))
  await cluster.stop(2)
  await cluster.waitForController()
  await topic.write(numbered(1, 19))
  await topic.offloaded()
  for (const key of topic.keys('.snapshot')) bucket.objects.get(key)![9]! ^= 1
  const { promise, resolve: letRead } = Promise.withResolvers<void>()
  const { refresh } = MetadataPartition.prototype
  t.capture(MetadataPartition.prototype, 'refresh', function (this: MetadataPartition) {
    return promise.then(() => refresh.call(this))
  })
  await electUncleanly(topic)
  await cluster.run(70_000)
  t.equal(await topic.offset(-1), 1)
  return { topic, letRead }
}

t.test('a leader that learns of lost snapshots after its wait has ended stops serving again', async (t) => {
  const { topic, letRead } = await servingUnawares(t)
  letRead()
  await topic.rounds(10)
  await t.rejects(topic.write(numbered(1, 2, 'n')), /NOT_LEADER/)
  t.match((await topic.scrub('accept-loss')).losses, [{ start: 18, reason: /may count as committed/ }])
  await topic.cluster.until(() => !topic.cluster.replica(2).awaitsStore, 'the leader serves')
  t.equal(await topic.offset(-1), 18)
})

t.test('a leader that takes a record while it looks for snapshots goes on, and a scrub checks it', async (t) => {
  const { topic, letRead } = await servingUnawares(t)
  const { promise, resolve: letDownload } = Promise.withResolvers<void>()
  const { index } = LocalLayout.prototype
  const reads = t.capture(
    LocalLayout.prototype,
    'index',
    function (this: LocalLayout, ...args: Parameters<typeof index>) {
      return promise.then(() => index.apply(this, args))
    },
  )
  letRead()
  await topic.rounds(10)
  t.ok(reads().length > 0)
  await topic.write(numbered(1, 2, 'n'))
  letDownload()
  await topic.rounds(10)
  t.notMatch((await topic.scrub('scrub')).losses.map(({ reason }) => reason).join(), /may count as committed/)
  t.equal(await topic.offset(-1), 2)
})
