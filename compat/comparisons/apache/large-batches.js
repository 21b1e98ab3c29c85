// Lets Odradek compact zstd batches that would fill more than 2 GiB as gzip. Apache Kafka must then start on the
// directory, and read the same records.
import assert from 'node:assert/strict'
import { API_KEY } from '../../../protocol/api/index.ts'
import { Codec } from '../../../protocol/compression/index.ts'
import { buildBatch } from '../../../protocol/records/build.ts'
import { SeededRandom } from '../../../src/testing/seeded-random.ts'
import { Wire } from '../../../test/api/harness.ts'
import { eventually, run, scenario } from '../../lib/runner.js'
import { SharedNode } from './node.js'

const TOPIC = 'repeated'
const BATCHES = 21
const RECORDS = 1100
/** Only zstd finds the repetitions of this value, which is larger than the window of gzip. */
const VALUE = new SeededRandom(1).bytes(100_000)
const SEGMENT_MS = 3_600_000
const CONFIGS = { 'cleanup.policy': 'compact', 'segment.bytes': 2 ** 30, 'segment.ms': SEGMENT_MS }
const timeoutMs = 60_000

/** Fills one segment with batches that each have one superseded key. Returns the offset at which it ends. */
async function write(wire) {
  const configs = Object.entries(CONFIGS).map(([name, value]) => ({ name, value: String(value) }))
  const topics = [{ name: TOPIC, numPartitions: 1, replicationFactor: 1, assignments: [], configs }]
  await wire.send(API_KEY.CREATE_TOPICS, 7, { topics, timeoutMs, validateOnly: false })
  const produce = async (keys, timestamp) => {
    const records = keys.map((key) => ({ timestamp, key: Buffer.from(key), value: VALUE }))
    const topicData = [
      { name: TOPIC, partitionData: [{ index: 0, records: buildBatch({ codec: Codec.ZSTD, records }) }] },
    ]
    const { responses } = await wire.send(API_KEY.PRODUCE, 9, { acks: -1, timeoutMs, topicData })
    const [{ errorCode, baseOffset }] = responses[0].partitionResponses
    assert.equal(errorCode, 0)
    return baseOffset
  }
  const earlierMs = Date.now() - 2 * SEGMENT_MS
  for (let batch = 0; batch < BATCHES; batch++) {
    await produce(['superseded', ...Array.from({ length: RECORDS }, (_, i) => `${batch}.${i}`)], earlierMs)
  }
  await produce(['superseded'], earlierMs)
  return produce(['next segment'], Date.now())
}

scenario(
  'Apache Kafka reads what Odradek has compacted, although gzip would overflow the segment',
  async ({ note }) => {
    const node = await SharedNode.create({ 'log.cleaner.backoff.ms': 500 })
    try {
      await node.format('odradek')
      await node.start('odradek')
      const wire = await Wire.open(Number(node.bootstrap.split(':')[1]))
      const end = await write(wire).finally(() => wire.close())
      const isCompacted = () => node.checkpoint('cleaner-offset-checkpoint').includes(`${TOPIC} 0 ${end}\n`)
      await eventually('the segment is compacted', isCompacted, 300_000)
      const records = async () => (await node.show()).filter((line) => line.startsWith(`records ${TOPIC}-`))
      const ours = await records()
      assert.equal(ours.length, 1)
      await node.stop()
      await node.start('apache')
      assert.deepEqual(await records(), ours)
      note(ours[0])
    } finally {
      await node.remove()
    }
  },
  { deadlineMs: 600_000 },
)

await run('apache', { ownNodes: true })
