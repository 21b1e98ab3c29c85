import t from 'tap'
import { ManualTime } from '../../../src/testing/manual-time.ts'
import { MemoryBucket } from '../../../src/testing/memory-object-store.ts'
import { AivenLayout } from '../../../src/tiered/store/aiven-layout.ts'
import { LocalLayout } from '../../../src/tiered/store/local-layout.ts'
import { INDEX_KINDS } from '../../../src/tiered/store/segment-store.ts'

const [topicId, segmentId] = ['5vZggVjqSmyhhiSA1dqfdA', 'WmNnuNWLTCmDZCtWZ0T-_g']
const NAME = { topic: 'orders', topicId, partition: 1, startOffset: 7, segmentId }
const FACTS = { endOffset: 9, maxTimestampMs: 5, brokerId: 2, eventTimestampMs: 6 }
const SEGMENT = { ...NAME, ...FACTS, sizeBytes: 10, leaderEpochs: [{ epoch: 3, startOffset: 7 }] }
const LOG = [Buffer.from('0123456789')]
const INDEXES = {
  offset: Buffer.alloc(0),
  timestamp: Buffer.from('t'),
  producerSnapshot: Buffer.from('ps'),
  leaderEpoch: Buffer.from('lep'),
  transaction: Buffer.from('txns'),
}
const NO_ABORTS = { ...INDEXES, transaction: Buffer.alloc(0) }
const LOCAL = `orders-1-${topicId}/00000000000000000007-${segmentId}`
const AIVEN = `orders-${topicId}/1/00000000000000000007-${segmentId}`

function open(Layout: typeof AivenLayout | typeof LocalLayout) {
  const bucket = new MemoryBucket()
  return { objects: bucket.objects, store: new Layout(bucket.open(new ManualTime()), 4) }
}

for (const [Layout, base, suffixes] of [
  [LocalLayout, LOCAL, 'log index timeindex snapshot leader_epoch_checkpoint txnindex rsm-manifest'],
  [AivenLayout, AIVEN, 'log indexes rsm-manifest'],
] as const) {
  t.test(`${Layout.name} reads what it has uploaded, and deletes only that`, async (t) => {
    const { objects, store } = open(Layout)
    await store.upload(SEGMENT, LOG, INDEXES)
    t.equal([...objects.keys()].join(' ').replaceAll(`${base}.`, ''), suffixes)
    for (const kind of INDEX_KINDS) t.same(await store.index(NAME, kind), INDEXES[kind])
    const into = Buffer.alloc(3)
    await store.read(NAME, 7, into)
    t.equal(String(into), '789')
    await t.rejects(store.read(NAME, 8, into), { code: 'damaged' })
    t.has(await store.list(NAME), [NAME])
    t.same(await store.describe(NAME), { ...SEGMENT, txnIndexEmpty: false })
    objects.set(`${base}.log.copy`, into)
    await store.delete(NAME)
    t.same([await store.list(NAME), objects.size], [[], 1])
    await t.rejects(store.index(NAME, 'offset'), { code: 'missing' })
  })

  t.test(`${Layout.name} stores neither a short log nor an empty transaction index`, async (t) => {
    const { objects, store } = open(Layout)
    await t.rejects(store.upload({ ...SEGMENT, sizeBytes: 11 }, LOG, INDEXES), { code: 'damaged' })
    t.equal(objects.size, 0)
    await store.upload(SEGMENT, LOG, NO_ABORTS)
    t.equal(await store.index(NAME, 'transaction'), undefined)
  })
}

t.test("a manifest has the fields of Aiven's plugin, and one that cannot be followed is an error", async (t) => {
  const { objects, store } = open(AivenLayout)
  await store.upload(SEGMENT, LOG, NO_ABORTS)
  const key = `${AIVEN}.rsm-manifest`
  const manifest = JSON.parse(String(objects.get(key)))
  manifest.remoteLogSegmentMetadata.endOffset++
  objects.set(key, Buffer.from(JSON.stringify(manifest)))
  await t.rejects(store.describe(NAME), { code: 'damaged' })
  manifest.remoteLogSegmentMetadata.endOffset--
  delete manifest.remoteLogSegmentMetadata.crc32c
  objects.set(key, Buffer.from(JSON.stringify(manifest)))
  t.has(await store.describe(NAME), SEGMENT, 'other writers add no checksum')
  t.strictSame(manifest, {
    version: '1',
    chunkIndex: {
      type: 'fixed',
      originalChunkSize: 4,
      originalFileSize: 10,
      transformedChunkSize: 4,
      finalTransformedChunkSize: 2,
    },
    segmentIndexes: {
      offset: { position: 0, size: 0 },
      timestamp: { position: 0, size: 1 },
      producerSnapshot: { position: 1, size: 2 },
      leaderEpoch: { position: 3, size: 3 },
      transaction: null,
    },
    compression: false,
    remoteLogSegmentMetadata: {
      remoteLogSegmentId: {
        topicIdPartition: { topicId, topicPartition: { topic: 'orders', partition: 1 } },
        id: segmentId,
      },
      startOffset: 7,
      ...FACTS,
      segmentLeaderEpochs: { 3: 7 },
    },
  })
  const changed = (fields: object) => JSON.stringify({ ...manifest, ...fields })
  const withIndex = (index: object) => changed({ segmentIndexes: { ...manifest.segmentIndexes, ...index } })
  for (const [text, error] of [
    [changed({ compression: true }), { code: 'unsupported', message: /has compressed this segment/ }],
    [changed({ encryption: { aad: '' } }), { code: 'unsupported', message: /has encrypted this segment/ }],
    [withIndex({ offset: { position: 0, size: 2 ** 40 } }), { code: 'damaged' }],
    [withIndex({ transaction: undefined }), { code: 'damaged' }],
    ['null', { code: 'damaged' }],
    ['{"ver', { code: 'damaged' }],
  ] as const) {
    objects.set(key, Buffer.from(text))
    await t.rejects(store.read(NAME, 0, Buffer.alloc(99)), error)
    await t.rejects(store.index(NAME, 'timestamp'), error)
  }
})
