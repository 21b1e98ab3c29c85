import t from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { buildBatch } from '../../protocol/records/build.ts'
import { encodeSegmentRecord, SEGMENT_STATE } from '../../protocol/tiered/index.ts'
import { ZERO_UUID } from '../../protocol/wire/uuid.ts'
import { REMOTE_METADATA_TOPIC } from '../../src/metadata/topic-names.ts'
import { obsoleteSegments } from '../../src/tiered/lead/expiry.ts'
import { Catalog, recordOf } from '../../src/tiered/metadata/catalog.ts'
import { newSegmentId } from '../../src/tiered/segment-ids.ts'
import { SWEEP_ROUNDS } from '../../src/tiered/tiered-replica.ts'
import { cutAtOnce } from '../log/world.ts'
import { numbered, tiered } from './harness.ts'

t.test('while uploads fail, segments stay on the disk, and the attempts leave one record and no objects', async (t) => {
  const topic = await tiered(t)
  topic.bucket.faults = (_, key) => (key.endsWith('.snapshot') ? { failure: 'full' } : undefined)
  await topic.write(numbered(0, 10))
  await topic.rounds(8)
  t.equal(await topic.offset(-4), 0)
  t.match(topic.tiering.status(), [{ lagSegments: 3, remoteBytes: 0, waitingSinceMs: Number, lastError: /full/ }])
  t.equal(topic.cluster.replica(1, REMOTE_METADATA_TOPIC).highWatermark, 1)
  const [partial] = topic.keys()
  await topic.restart('stop', () => {
    topic.bucket.faults = () => undefined
  })
  await topic.offloaded()
  await topic.rounds()
  t.equal(topic.keys().length, 3)
  topic.bucket.objects.set(partial!, Buffer.from('stored late'))
  await topic.rounds(SWEEP_ROUNDS + 1)
  t.equal(topic.keys().length, 3)
  t.same(await topic.read(), numbered(0, 10))
})

t.test('retention by size, DeleteRecords and retention by age move the log start while the store hangs', async (t) => {
  const topic = await tiered(t)
  await topic.fill(13)
  topic.bucket.faults = () => ({ delayMs: 4000, failure: 'unavailable' })
  await topic.write(numbered(13, 19))
  await topic.configure({ 'retention.bytes': String(14 * 73) })
  await topic.rounds()
  t.equal(await topic.offset(-2), 3)
  const topics = [{ name: 't', partitions: [{ partitionIndex: 0, offset: 7 }] }]
  await topic.cluster.ask(1, API_KEY.DELETE_RECORDS, { topics, timeoutMs: 1000 })
  t.same(await topic.read(6), ['OFFSET_OUT_OF_RANGE'])
  await topic.configure({ 'retention.ms': '1' })
  await topic.cluster.until(() => topic.log.sizeBytes === 0, 'all records expire', 3000)
  t.equal(await topic.offset(-2), 19)
  topic.bucket.faults = () => undefined
  await topic.cluster.until(() => topic.keys('').length === 0, 'the objects are deleted')
})

t.test(
  'segments that the store has lost or damaged since their upload are uploaded again before they leave the disk',
  async (t) => {
    const topic = await tiered(t, { topic: { 'local.retention.bytes': '-2' } })
    await topic.write(numbered(0, 10))
    await topic.rounds(5)
    const [lost, damaged] = topic.keys()
    topic.bucket.objects.delete(lost!)
    topic.bucket.objects.get(damaged!)![70]! ^= 1
    topic.bucket.faults = (operation, key) =>
      operation === 'put' && /^t-.*\/0+3-/.test(key) ? { failure: 'full' } : undefined
    await t.rejects(
      topic.cluster.outcome(topic.tiering.read(topic.log, { offset: 3, upTo: 9, maxBytes: 1, minOneBatch: true })),
    )
    await topic.configure({ 'local.retention.bytes': '1' })
    await topic.rounds(6)
    t.equal(await topic.offset(-4), 3)
    topic.bucket.faults = () => undefined
    await topic.offloaded()
    await topic.restart('stop')
    t.same(await topic.read(), numbered(0, 10))
  },
)

t.test('an idle partition is uploaded whole, but not before its copy lag', async (t) => {
  const topic = await tiered(t, {
    topic: { 'local.retention.bytes': '-2', 'local.retention.ms': '4000', 'remote.copy.lag.ms': '-1' },
  })
  await topic.write(numbered(0, 4))
  await topic.rounds()
  t.same(topic.keys(), [])
  await topic.cluster.until(() => topic.log.sizeBytes === 0, 'the disk is empty')
  await topic.restart('power failure')
  t.same(await topic.read(), numbered(0, 4))
})

t.test('the limit of a log directory removes only uploaded segments, and keeps their records in the log', async (t) => {
  const topic = await tiered(t, { topic: { 'local.retention.bytes': '-2', 'internal.segment.bytes': '5000' } })
  const values = numbered(0, 10, 'x'.repeat(2000))
  const { logs } = topic.cluster.components(1)
  const applyLimit = () => topic.cluster.outcome(logs.limit.apply([topic.log], 10_000))
  topic.bucket.faults = () => ({ failure: 'refused' })
  await topic.write(values)
  await applyLimit()
  t.equal(await topic.offset(-4), 0)
  topic.bucket.faults = () => undefined
  await topic.rounds(5)
  await applyLimit()
  await topic.rounds()
  t.equal(await topic.offset(-4), 6)
  t.same(await topic.read(), values)
})

t.test('tiering is made read-only, switched off and switched on again by the rules of KIP-950', async (t) => {
  const topic = await tiered(t)
  await topic.fill()
  for (const change of [
    { 'remote.storage.enable': 'false' },
    { 'remote.storage.enable': null },
    { 'remote.log.copy.disable': 'true' },
    { 'cleanup.policy': 'compact,delete' },
    { 'local.retention.ms': '-1' },
    { 'retention.bytes': '0' },
    { 'remote.copy.lag.bytes': '2' },
  ])
    t.equal(await topic.configure(change), 'INVALID_CONFIG', JSON.stringify(change))
  t.equal(await topic.configure({ 'remote.log.copy.disable': 'true', 'local.retention.bytes': '-2' }), 'NONE')
  await topic.write(numbered(10, 16))
  await topic.rounds()
  t.equal(topic.keys().length, 3)
  t.same(await topic.read(), numbered(0, 16))
  await topic.configure({ 'remote.storage.enable': 'false', 'remote.log.delete.on.disable': 'true' })
  await topic.cluster.until(() => topic.keys('').length === 0, 'the objects are deleted')
  t.same(await topic.read(8), ['OFFSET_OUT_OF_RANGE'])
  await topic.configure({
    'remote.storage.enable': 'true',
    'remote.log.copy.disable': null,
    'local.retention.bytes': '1',
  })
  await topic.offloaded()
  await topic.restart('stop')
  t.equal(await topic.offset(-2), 9)
  t.same(await topic.read(9), numbered(9, 16))
})

t.test('the objects of a deleted topic are removed, also after a restart, but never those of others', async (t) => {
  const topic = await tiered(t)
  const { cluster, bucket } = topic
  await topic.fill()
  const segmentId = newSegmentId(cluster.world.random, 'another cluster', Buffer.alloc(0))
  const name = { topic: 'mirrored', topicId: segmentId, partition: 0, startOffset: 0, segmentId }
  const event = { brokerId: 1, eventTimestampMs: 1 }
  const segment = {
    ...name,
    ...event,
    endOffset: 1,
    sizeBytes: 1,
    maxTimestampMs: 1,
    leaderEpochs: [],
    txnIndexEmpty: true,
    customMetadata: null,
  }
  const values = [encodeSegmentRecord(recordOf(segment, SEGMENT_STATE.COPY_STARTED, event)), Buffer.from('junk'), null]
  const records = buildBatch({ records: values.map((value) => ({ timestamp: 1, key: null, value })) })
  const topicData = [{ name: REMOTE_METADATA_TOPIC, partitionData: [{ index: 0, records }] }]
  await cluster.ask(1, API_KEY.PRODUCE, { acks: -1, timeoutMs: 1000, topicData }, { version: 12 })
  const foreign = [`mirrored-0-${segmentId}`, `t-0-${cluster.topic().id}`].map(
    (folder) => `${folder}/${'0'.repeat(20)}-${segmentId}.log`,
  )
  for (const key of foreign) bucket.objects.set(key, Buffer.from('foreign'))
  bucket.faults = () => ({ failure: 'unavailable' })
  await topic.delete()
  await topic.restart('power failure', () => {
    bucket.faults = () => undefined
  })
  await topic.rounds()
  t.equal(topic.keys().length, 3 + foreign.length, 'a topic that may only be lost is kept')
  const tiering = cluster.components(1).broker!.tiering!
  const { unknown } = await cluster.outcome(tiering.ask({ kind: 'purge' }))
  t.match(unknown, [{ topic: 't' }])
  await cluster.outcome(tiering.ask({ kind: 'purge', topicId: unknown![0]!.topicId }))
  await topic.rounds(SWEEP_ROUNDS + 3)
  t.same(topic.keys(''), foreign)
})

t.test(
  'the list of segments is guarded and rebuilt from the manifests, and an expiring one stops uploads',
  async (t) => {
    const topic = await tiered(t)
    await topic.fill()
    const more = {
      topics: [{ name: REMOTE_METADATA_TOPIC, count: 2, assignments: null }],
      timeoutMs: 1000,
      validateOnly: false,
    }
    t.match(await topic.cluster.ask(1, API_KEY.CREATE_PARTITIONS, more), { results: [{ errorMessage: /unreachable/ }] })
    const deletion = { topics: [{ name: REMOTE_METADATA_TOPIC, topicId: ZERO_UUID }], timeoutMs: 1000 }
    t.match(await topic.cluster.ask(1, API_KEY.DELETE_TOPICS, deletion), {
      responses: [{ errorMessage: /unreachable/ }],
    })
    const topics = [{ name: REMOTE_METADATA_TOPIC, partitions: [{ partitionIndex: 0, offset: -1 }] }]
    t.match(await topic.cluster.ask(1, API_KEY.DELETE_RECORDS, { topics, timeoutMs: 1000 }), {
      topics: [{ partitions: [{ errorCode: ErrorCode.POLICY_VIOLATION }] }],
    })
    for (const change of [{ 'retention.ms': '86400000' }, { 'retention.bytes': '9' }, { 'cleanup.policy': 'compact' }])
      t.equal(await topic.configure(change, REMOTE_METADATA_TOPIC), 'INVALID_CONFIG')
    t.equal(await topic.configure({ 'retention.ms': '999999999999' }, REMOTE_METADATA_TOPIC), 'NONE')
    const list = topic.cluster.replica(1, REMOTE_METADATA_TOPIC).log
    list.advanceLogStart(list.highWatermark)
    await topic.restart('stop')
    await topic.rounds(SWEEP_ROUNDS + 1)
    t.same(await topic.read(), numbered(0, 10))
    await topic.configure({ 'retention.ms': '-1' })
    await topic.write(numbered(10, 13))
    await topic.rounds()
    t.equal(topic.keys().length, 3)
    t.match(topic.tiering.status(), [{ lastError: /would forget uploaded segments/ }])
  },
)

t.test(
  'a segment whose records the log has replaced expires by its age, although it ends behind the log',
  async (t) => {
    const topic = await tiered(t, { topic: { 'retention.ms': '60000' } })
    await topic.restart('stop')
    await topic.fill(4)
    const { time } = topic.cluster.world
    const replica = topic.cluster.replica(1)
    const isObsolete = (epoch: number, ageMs: number) => {
      const catalog = new Catalog(topic.log)
      const leaderEpochs = [{ epoch, startOffset: 0 }]
      const extent = {
        startOffset: 0,
        endOffset: 99,
        sizeBytes: 1,
        maxTimestampMs: time.wallMs() - ageMs,
        leaderEpochs,
      }
      const event = { segmentId: 'a', brokerId: 2, eventTimestampMs: 0, txnIndexEmpty: true, customMetadata: null }
      catalog.assume({ ...catalog.partition, ...extent, ...event })
      return obsoleteSegments(catalog, replica, time).length > 0
    }
    t.ok(isObsolete(0, 61_000))
    t.notOk(isObsolete(0, 59_000))
    t.notOk(isObsolete(replica.leaderEpoch + 1, 61_000), 'that of a later leader stays')
  },
)

t.test('a segment that has left the disk is listed again if the metadata loses the end of its upload', async (t) => {
  const topic = await tiered(t)
  await topic.fill()
  const { log } = topic.cluster.components(1).broker!.replicas.partition(REMOTE_METADATA_TOPIC, 0)!
  cutAtOnce(log, log.logEndOffset - 1)
  await topic.restart('stop')
  await topic.write(numbered(10, 16))
  await topic.rounds(10)
  t.same(await topic.read(), numbered(0, 16))
})

t.test('no segment is deleted before the new log start offset is on the disk', async (t) => {
  const topic = await tiered(t)
  await topic.fill()
  let save = () => {}
  const value = new Promise<void>((resolve) => {
    save = resolve
  })
  Object.defineProperty(topic.log, 'logStartSaved', { value })
  await topic.configure({ 'retention.bytes': '1' })
  await topic.rounds()
  t.same([topic.log.logStartOffset, topic.keys().length], [9, 3])
  save()
  await topic.rounds()
  t.same(topic.keys(), [])
})
