import t from 'tap'
import { MemoryBucket } from '../../src/testing/memory-object-store.ts'
import { checksumOf, readTopicList } from '../../src/tiered/owner/claims.ts'
import { readLogStart, writeLogStart } from '../../src/tiered/owner/log-starts.ts'

const ID = 'A'.repeat(22)
const TOPIC = { name: 'a', id: ID, partitions: 2, replicationFactor: 1, configs: { 'segment.ms': '1' } }
const CONTENT = {
  clusterIds: ['c'],
  topics: [TOPIC],
  retention: { a: ['-1', '-1'] },
  leaderEpoch: 0,
  homes: { 1: '/d' },
  atMs: 1,
  renewalMs: 0,
}

const bucket = new MemoryBucket()
const store = bucket.open(undefined as never)

function read(text: string) {
  bucket.objects.set(`odradek/topics/${ID}.json`, Buffer.from(text))
  return readTopicList(store, ID)
}

const signed = (content: object, format = 1) => JSON.stringify({ format, content, crc32c: checksumOf(content) })

t.test('a claim that is damaged, too large or has a wrong field is refused in one sentence', async (t) => {
  t.same(await read(signed(CONTENT)), CONTENT)
  const withTopic = (change: object) => signed({ ...CONTENT, topics: [{ ...TOPIC, ...change }] })
  for (const [text, reason] of [
    ['', 'it is not JSON'],
    [signed(CONTENT).replace('"partitions":2', '"partitions":3'), 'its checksum is wrong'],
    [signed(CONTENT, 2), 'it is no lease, or one of a later release'],
    [`[${'[],'.repeat(500_001)}0]`, 'it has too many values'],
    [withTopic({ configs: null }), 'the field topics[0].configs is missing or invalid'],
    [withTopic({ partitions: 'two' }), 'the field topics[0].partitions is missing or invalid'],
    [withTopic({ partitions: 1e9 }), 'it has more than 200000 partitions'],
    [withTopic({ replicationFactor: 0 }), 'the field topics[0].replicationFactor is missing or invalid'],
    [withTopic({ name: '../a' }), 'the field topics[0].name is missing or invalid'],
    [withTopic({ name: 'constructor' }), 'it lacks the retention of a topic'],
    [signed({ ...CONTENT, topics: [TOPIC, TOPIC] }), 'it has a topic twice'],
    [signed({ ...CONTENT, retention: undefined }), 'the field retention is missing or invalid'],
    [signed({ ...CONTENT, clusterIds: [] }), 'the field clusterIds is missing or invalid'],
    [signed({ ...CONTENT, atMs: 9e15 }), 'the field atMs is missing or invalid'],
  ])
    await t.rejects(read(text!), { code: 'damaged', message: `cannot be used: ${reason}` })
  await t.rejects(read(' '.repeat(17_000_000)), { code: 'damaged', message: /has more than \d+ bytes/ })
})

t.test('the log start survives a copy that misses its newest name, and damage does not raise it', async (t) => {
  const partition = { topic: 'a', topicId: ID, partition: 0 }
  const folder = `odradek/log-starts/${ID}/0/`
  for (const offset of [5, 20, 10]) await writeLogStart(store, partition, offset)
  t.same([...bucket.objects.keys()].filter((key) => key.startsWith(folder)).sort(), [`${folder}20`, `${folder}latest`])
  bucket.objects.delete(`${folder}20`)
  t.equal(await readLogStart(store, partition), 20)
  bucket.objects.set(`${folder}latest`, Buffer.from('90 20'))
  t.equal(await readLogStart(store, partition), 0)
})
