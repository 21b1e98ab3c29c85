import t from 'tap'
import { decodeProducerSnapshot } from '../../protocol/checkpoint/producer-snapshot.ts'
import { batches } from '../../protocol/records/batch.ts'
import { numbered, tiered } from './harness.ts'
import { beginTransaction, endTransaction, simulated } from './restore/simulated.ts'

t.test('an object that is damaged unnoticed is replaced before the local copies go, and read only once', async (t) => {
  const topic = await tiered(t, { brokers: 3, replicas: [1, 2, 3], topic: { 'local.retention.bytes': '-2' } })
  await topic.write(numbered(0, 10))
  await topic.rounds(5)
  const [first, , third] = topic.keys()
  topic.bucket.objects.get(third!)![70]! ^= 1
  const readers: string[] = []
  topic.bucket.faults = (_, key, host) => void (key === first!.replace('.log', '.snapshot') && readers.push(host))
  await topic.configure({ 'local.retention.bytes': '1' })
  for (const id of [1, 2, 3]) await topic.offloaded(id)
  t.same(readers, ['n1'])
  t.same(await topic.read(), numbered(0, 10))
  t.has(await topic.scrub('scrub', true), { losses: { length: 0 }, segments: 4 })
})

t.test(
  'a scrub finds lost objects by their names, and damage by reading; only those records are given up',
  async (t) => {
    const topic = await tiered(t)
    await topic.fill(13)
    const [, lost, damaged] = topic.keys()
    topic.bucket.objects.delete(lost!)
    topic.bucket.objects.get(damaged!)![73 + 70]! ^= 1
    const ranges = async (...task: Parameters<typeof topic.scrub>) =>
      (await topic.scrub(...task)).losses.map(({ start, end }) => `${start}-${end}`)
    t.same(await ranges('scrub'), ['3-6'])
    t.same(await ranges('scrub', true), ['3-6', '7-8'])
    t.same(await ranges('accept-loss'), ['3-6', '7-8'])
    await topic.restart('stop')
    t.same(await topic.read(), [...numbered(0, 3), 'v0006', ...numbered(8, 13)])
    t.same(await ranges('scrub', true), [])
  },
)

t.test('a salvaged segment without a snapshot lists its open transactions, but none across a gap', async (t) => {
  for (const [gap, firstOffset] of [
    ['none', 0],
    ['damaged', 5],
    ['given up', 5],
  ] as const) {
    const topic = await simulated(t)
    const second = (suffix: string) => topic.bucket.objects.get(topic.keys(suffix)[1]!)!
    const giveUp = async () => {
      await topic.scrub('scrub', true)
      await topic.scrub('accept-loss')
      await topic.rounds()
    }
    await beginTransaction(topic, 'v0000')
    await topic.write(numbered(1, 5))
    await beginTransaction(topic, 'v0005', 7, 1)
    await topic.write(numbered(6, 7))
    await endTransaction(topic, false)
    await topic.offloaded()
    if (gap !== 'none') second('.log')[73 + 70]! ^= 1
    if (gap === 'given up') await giveUp()
    second('.snapshot')[9]! ^= 1
    await giveUp()
    const open = { producerId: 7, lastSequence: 1, currentTxnFirstOffset: firstOffset }
    t.has(decodeProducerSnapshot(second('.snapshot')), [open], gap)
  }
})

t.test('the index of a salvaged segment names the batch at each of its positions', async (t) => {
  const topic = await tiered(t, { topic: { 'internal.segment.bytes': '210000' } })
  await topic.write(numbered(0, 11, 'v'.repeat(40_000)))
  await topic.offloaded()
  topic.bucket.objects.get(topic.keys()[1]!)![70]! ^= 1
  await topic.scrub('scrub', true)
  t.match((await topic.scrub('accept-loss')).losses, [{ start: 5, end: 6 }])
  await topic.rounds()
  const key = topic.keys()[1]!
  const index = topic.bucket.objects.get(key.replace('.log', '.index'))!
  const lastOffsets = new Map([...batches(topic.bucket.objects.get(key)!)].map((one) => [one.start, one.lastOffset]))
  t.ok(index.length > 0)
  for (let at = 0; at < index.length; at += 8)
    t.equal(5 + index.readInt32BE(at), lastOffsets.get(index.readInt32BE(at + 4)))
})

t.test('a scrub has the leader upload again what the store has lost', async (t) => {
  const topic = await tiered(t, { topic: { 'local.retention.bytes': '-2' } })
  await topic.write(numbered(0, 10))
  await topic.rounds(5)
  topic.bucket.objects.delete(topic.keys()[1]!)
  t.has(await topic.scrub('scrub'), { repaired: 1, losses: { length: 0 } })
  t.equal(topic.keys().length, 3)
})
