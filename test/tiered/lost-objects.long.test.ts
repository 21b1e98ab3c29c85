import t from 'tap'
import { decodeProducerSnapshot } from '../../protocol/checkpoint/producer-snapshot.ts'
import { keeperOf } from '../../src/entry/cli/scrub/store-report.ts'
import { segmentFile } from '../../src/log/file-names.ts'
import { numbered, type TieredTopic } from './harness.ts'
import { beginTransaction, endTransaction, loseDisk, removeAll, restore, simulated } from './restore/simulated.ts'

/** Calling it again undoes the damage. */
function flipSnapshots(topic: TieredTopic): void {
  for (const key of topic.keys('.snapshot')) topic.bucket.objects.get(key)![9]! ^= 1
}

const loseFirstSnapshot = (topic: TieredTopic, meanwhile: () => void): Promise<void> => {
  const path = segmentFile(topic.log.dir, topic.log.localLogStartOffset, '.snapshot')
  return topic.restart('stop', () => {
    topic.cluster.node(1).disk.remove(path)
    meanwhile()
  })
}

const lossesOf = async (topic: TieredTopic, kind: 'scrub' | 'accept-loss'): Promise<string[]> =>
  (await topic.scrub(kind)).losses.map(({ start, end }) => `${start}-${end}`)

for (const rehearses of [false, true])
  t.test(
    `a ${rehearses ? 'rehearsal' : 'restore'} that accepts the loss of all producer snapshots serves`,
    async (t) => {
      const topic = await simulated(t)
      await topic.fill(13)
      flipSnapshots(topic)
      await loseDisk(topic)
      await t.rejects(restore(topic, { rehearses }), /does not know its open transactions/)
      await restore(topic, { rehearses, acceptsLoss: true })
      t.same(await topic.read(), numbered(0, 12))
    },
  )

t.test('a replica that waits for lost snapshots does not download the same segments in each round', async (t) => {
  const topic = await simulated(t)
  await topic.fill(13)
  await loseFirstSnapshot(topic, () => flipSnapshots(topic))
  const last = topic.keys().at(-1)
  let downloads = 0
  topic.bucket.faults = (_, key) => void (key === last && downloads++)
  await topic.rounds(100)
  t.ok(downloads > 0 && downloads <= 5, `${downloads} downloads`)
  flipSnapshots(topic)
  await topic.rounds()
  t.notOk(topic.log.tiering.lacksFirstSnapshot, 'it sees at once that the snapshots are back')
})

t.test('records whose upload waits for a lost snapshot do not keep the earlier ones from being given up', async (t) => {
  const topic = await simulated(t, { topic: { 'local.retention.bytes': '500' } })
  await topic.write(numbered(0, 22))
  await topic.rounds(10)
  t.equal(topic.log.localLogStartOffset, 15)
  await loseFirstSnapshot(topic, () => removeAll(topic, /\/0+[1-9]\d?-/))
  await topic.rounds()
  t.same(await lossesOf(topic, 'scrub'), ['3-6', '6-9', '9-12', '12-15'], 'the command refuses if a broker has a copy')
  await topic.scrub('accept-loss')
  await topic.configure({ 'local.retention.bytes': '1' })
  await topic.offloaded()
  t.same(await topic.read(), [...numbered(0, 3), ...numbered(15, 22)])
})

for (const uploads of ['succeed', 'fail'])
  t.test(`the part of a lost segment that the leader has is not given up, if its uploads ${uploads}`, async (t) => {
    const topic = await simulated(t, { brokers: 3, replicas: [1, 2], topic: { 'local.retention.bytes': '-2' } })
    const { cluster, bucket } = topic
    await topic.write(numbered(0, 4))
    cluster.replica(2).log.roll()
    await beginTransaction(topic, 'v0004')
    await topic.write(numbered(5, 6))
    await endTransaction(topic, true)
    await topic.write(numbered(7, 10))
    await topic.rounds(10)
    await topic.reassign([2])
    topic.log.tiering.offloadBelow(4)
    bucket.objects.delete(topic.keys()[1]!)
    if (uploads === 'fail')
      bucket.faults = (operation, key) =>
        operation === 'put' && /\/0+4-/.test(key) ? { failure: 'unavailable' } : undefined
    t.same(await lossesOf(topic, 'accept-loss'), uploads === 'fail' ? ['3-4', '4-6'] : ['3-4'])
    t.same(decodeProducerSnapshot(bucket.objects.get(topic.keys('.snapshot')[1]!)!), [], 'no later transaction is open')
    bucket.faults = () => undefined
    await topic.configure({ 'local.retention.bytes': '1' })
    await topic.offloaded()
    t.same((await topic.read()).slice(0, 5), ['v0000', 'v0001', 'v0002', 'v0004', 'v0005'])
  })

t.test(
  'a give-up whose upload fails leaves no objects behind, even if the store refuses deletions for a while',
  async (t) => {
    const topic = await simulated(t)
    const { bucket } = topic
    await topic.fill(10)
    bucket.objects.delete(topic.keys()[1]!)
    const before = topic.keys('')
    bucket.faults = (operation, key) =>
      !key.startsWith('odradek/') && (operation === 'delete' || (operation === 'put' && key.endsWith('.rsm-manifest')))
        ? { failure: 'unavailable' }
        : undefined
    t.match((await topic.scrub('accept-loss')).partitions, [{ failure: String }])
    t.ok(topic.keys('').length > before.length)
    bucket.faults = () => undefined
    await topic.rounds()
    t.same(topic.keys(''), before)
    t.same(await lossesOf(topic, 'accept-loss'), ['3-6'])
    t.same(await topic.read(), [...numbered(0, 3), ...numbered(6, 10)])
  },
)

t.test('the command knows that a follower whose disk begins inside a lost segment has a copy', async (t) => {
  const topic = await simulated(t, { brokers: 3, replicas: [1, 2], topic: { 'local.retention.bytes': '-2' } })
  const { cluster } = topic
  await topic.write(numbered(0, 4))
  cluster.replica(2).log.roll()
  await topic.write(numbered(4, 10))
  await topic.rounds(10)
  cluster.replica(1).log.tiering.offloadBelow(6)
  cluster.replica(2).log.tiering.offloadBelow(4)
  topic.bucket.objects.delete(topic.keys()[1]!)
  const keepers = async () => {
    const task = { kind: 'scrub', reads: false, id: String(topic.leader) } as const
    const { scrub } = await cluster.components(2).broker!.tiering!.ask(task)
    const led = await topic.scrub('scrub')
    const rounds = new Map([
      [2, scrub!],
      [topic.leader, led],
    ])
    return led.losses.map((loss) => [loss.start, loss.end, keeperOf({ name: 'store', rounds, unchecked: [] }, loss)])
  }
  t.strictSame(await keepers(), [[3, 6, 2]])
  await topic.reassign([2])
  t.strictSame(await keepers(), [[3, 4, undefined]], 'as the leader it uploads its part')
})
