import t from 'tap'
import { SEGMENT_STATE } from '../../protocol/tiered/index.ts'
import { MetadataTopic } from '../../src/tiered/metadata/metadata-topic.ts'
import { numbered, type TieredTopic, tiered } from './harness.ts'

const KEPT = { 'local.retention.bytes': '-2' }

/** Closes a segment, and resolves while its last object is on its way to the store for two seconds. */
async function beginSlowUpload(topic: TieredTopic): Promise<void> {
  let hasBegun = false
  topic.bucket.faults = (operation, key) => {
    if (hasBegun || operation !== 'put' || !key.endsWith('.rsm-manifest')) return undefined
    hasBegun = true
    return { delayMs: 2000 }
  }
  await topic.write(numbered(0, 4))
  await topic.cluster.until(() => hasBegun, 'an upload begins')
}

t.test('an upload does not count if the uploads were stopped while it was under way', async (t) => {
  const topic = await tiered(t, { topic: KEPT })
  await beginSlowUpload(topic)
  await topic.configure({ 'remote.log.copy.disable': 'true' })
  await topic.rounds(15)
  t.equal(topic.log.tiering.uploadedEnd(), 0)
})

t.test('a segment is stored anew if another broker has given its upload up meanwhile', async (t) => {
  const topic = await tiered(t, { topic: KEPT })
  const { write } = MetadataTopic.prototype
  let giveUp: (() => Promise<void>) | undefined
  t.capture(MetadataTopic.prototype, 'write', function (this: MetadataTopic, ...args: Parameters<typeof write>) {
    giveUp ??= () => write.call(this, args[0], SEGMENT_STATE.DELETE_STARTED)
    return write.apply(this, args)
  })
  await beginSlowUpload(topic)
  const [given] = topic.keys()
  await topic.cluster.outcome(giveUp!())
  await topic.rounds(20)
  t.same([topic.log.tiering.uploadedEnd(), topic.keys().length, topic.keys().includes(given!)], [3, 1, false])
})

t.test('a follower keeps its segments if its own store lacks what the leader has verified', async (t) => {
  const topic = await tiered(t, { brokers: 2, replicas: [1, 2] })
  await topic.rounds()
  topic.bucket.faults = (operation, _, host) =>
    operation === 'read' && host === 'n2' ? { failure: 'missing' } : undefined
  await topic.fill()
  await topic.rounds(10)
  t.equal(topic.cluster.replica(2).log.localLogStartOffset, 0)
})

t.test('a periodic round does not wait for an upload that is under way', async (t) => {
  const topic = await tiered(t, { topic: KEPT })
  await beginSlowUpload(topic)
  await topic.cluster.outcome(topic.tiering.runRound(false))
  t.same(topic.keys('.rsm-manifest'), [])
  await topic.cluster.outcome(topic.tiering.runRound())
  t.not(topic.keys('.rsm-manifest').length, 0, 'any other round joins it')
})
