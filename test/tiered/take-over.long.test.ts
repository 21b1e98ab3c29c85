// What another copy of the cluster has stored under the same leader epoch never passes for this one's records.
import t, { type Test } from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { batches } from '../../protocol/records/batch.ts'
import { buildBatch } from '../../protocol/records/build.ts'
import { segmentFile } from '../../src/log/file-names.ts'
import { acceptLoss } from '../../src/log/operations/repair/accept-loss.ts'
import { filler } from '../../src/log/state/damage/copies.ts'
import { REMOTE_METADATA_TOPIC } from '../../src/metadata/topic-names.ts'
import { batchOf } from '../api/harness.ts'
import { numbered, type Spec, type TieredTopic, tiered } from './harness.ts'
import {
  beginTransaction,
  dumpOf,
  endTransaction,
  loseDisk,
  removeAll,
  restore,
  simulated,
} from './restore/simulated.ts'
import { claimAsRival, storeAsRival } from './rival.ts'

type Records = (topic: TieredTopic) => Buffer | Promise<Buffer>

const CLASH = /another copy of this cluster has stored the offsets 9 to/
const NINTH = { startOffset: 9, endOffset: 9 }

function otherRecord({ cluster }: TieredTopic, baseOffset = 9): Buffer {
  const records = [{ timestamp: 1, key: null, value: Buffer.from('other') }]
  return buildBatch({ baseOffset, leaderEpoch: cluster.partition().leaderEpoch, records })
}

async function ownRecord({ cluster, leader }: TieredTopic, offset = 9): Promise<Buffer> {
  const records = (await cluster.fetch(leader, offset)).records!
  const [first] = batches(records)
  return Buffer.from(records.subarray(0, first!.end))
}

/** Has stored the offsets 0 to 8. Offset 9 is only on the disk. */
async function filled(t: Test, spec?: Spec): Promise<TieredTopic> {
  const topic = await simulated(t, spec)
  await topic.fill()
  return topic
}

const takeOver = ({ cluster }: TieredTopic, id = 1) =>
  cluster.outcome(cluster.components(id).broker!.tiering!.ask({ kind: 'take-over' }))

function loseMetadata({ cluster }: TieredTopic): void {
  const { log } = cluster.replica(1, REMOTE_METADATA_TOPIC)
  log.advanceLogStart(log.highWatermark)
}

/** Flips a bit in the local segment that begins at offset 9. */
function damageOnDisk({ cluster }: TieredTopic, position: number): void {
  const { disk } = cluster.node(1)
  const path = segmentFile('/data/t-0', 9, '.log')
  const bytes = Buffer.from(disk.readFile(path))
  bytes[(bytes.length + position) % bytes.length]! ^= 1
  disk.tamper(path, bytes, bytes.length)
}

const lastError = (topic: TieredTopic) => topic.tiering.status()[0]!.lastError

for (const [title, id, isBarredFirst] of [
  ['after it was barred', 1, true],
  ['before it has seen that it was barred', 1, false],
  ['through another broker, before the leader has seen that it was barred', 2, false],
] as const) {
  const takenBack = async (t: Test, stored?: Records) => {
    const topic = await filled(t, { brokers: 2 })
    if (stored) await storeAsRival(topic, NINTH, await stored(topic))
    claimAsRival(topic)
    if (isBarredFirst) await topic.rounds(10)
    await takeOver(topic, id)
    await topic.rounds(10)
    await topic.write(numbered(10, 16))
    await topic.rounds(10)
    t.same(await topic.read(), numbered(0, 16))
    return topic
  }

  t.test(`a cluster that takes its store back ${title}`, async (t) => {
    await t.test("uploads nothing beside the other copy's records", async (t) => {
      const topic = await takenBack(t, otherRecord)
      t.match(lastError(topic), CLASH)
      t.same([topic.keys().length, await topic.offset(-4)], [4, 9])
    })
    for (const [what, stored] of Object.entries({ nothing: undefined, 'the same records': ownRecord })) {
      await t.test(`goes on if the other copy has stored ${what}`, async (t) => {
        const topic = await takenBack(t, stored)
        t.same([lastError(topic), await topic.offset(-4)], [undefined, 15])
      })
    }
  })
}

t.test('a take-over during the round of a barred leader lets it upload nothing unchecked', async (t) => {
  const topic = await filled(t)
  await storeAsRival(topic, NINTH, otherRecord(topic))
  await topic.restart('stop', () => claimAsRival(topic))
  await topic.write(numbered(10, 16))
  await topic.rounds(10)
  let isListing = false
  topic.bucket.faults = (operation, key) => {
    if (operation !== 'list' || key.startsWith('odradek/')) return undefined
    isListing = true
    return { delayMs: 1000 }
  }
  await topic.cluster.until(() => isListing, 'the leader lists its segments')
  await takeOver(topic)
  await topic.rounds(30)
  t.match(lastError(topic), CLASH)
  t.same([topic.keys().length, await topic.read()], [4, numbered(0, 16)])
})

t.test('a transaction goes on after the store is taken back from a copy that has stored its start', async (t) => {
  const topic = await filled(t)
  await beginTransaction(topic, 'open')
  const bytes = Buffer.concat([await ownRecord(topic), await ownRecord(topic, 10)])
  await storeAsRival(topic, { startOffset: 9, endOffset: 10 }, bytes)
  claimAsRival(topic)
  await topic.rounds(10)
  await takeOver(topic)
  await topic.rounds(10)
  await endTransaction(topic, true)
  await topic.rounds()
  const { abortedTransactions, lastStableOffset } = await topic.poll(9)
  t.same([abortedTransactions, lastStableOffset], [[], 12])
})

t.test('uploads go on while a gap has the leader compare its log with a slow store in each round', async (t) => {
  const topic = await filled(t)
  loseMetadata(topic)
  removeAll(topic, /\/0{19}6-/)
  await topic.restart('stop')
  await topic.rounds(10)
  topic.bucket.faults = (operation, key) => {
    if (key.startsWith('odradek/')) return { delayMs: 250 }
    if (operation === 'delete') return { failure: 'refused' }
    return operation === 'list' ? { delayMs: 600 } : undefined
  }
  await topic.truncate(3)
  await topic.restart('stop')
  await topic.write(numbered(10, 19))
  await topic.rounds(100)
  t.has(topic.tiering.status()[0], { lagSegments: 0 })
})

t.test("the other copy's record does not take the place of a damaged one", async (t) => {
  const topic = await filled(t)
  claimAsRival(topic)
  await topic.rounds(10)
  await topic.write(numbered(10, 16))
  const bytes = Buffer.concat([await ownRecord(topic), await ownRecord(topic, 10), otherRecord(topic, 11)])
  await storeAsRival(topic, { startOffset: 9, endOffset: 11 }, bytes)
  await topic.restart('stop', () => damageOnDisk(topic, -2))
  await takeOver(topic)
  await topic.rounds(30)
  t.has(topic.tiering.status()[0], { remoteSegments: 3 })
  t.same(await topic.read(9), [...numbered(9, 11), 'CORRUPT_MESSAGE'])
})

t.test('a leader that is barred while it runs asks the store only for the claims', async (t) => {
  const topic = await filled(t)
  claimAsRival(topic)
  const keys = new Set<string>()
  topic.bucket.faults = (_operation, key) => void keys.add(key.split('/')[0]!)
  await topic.rounds(10)
  t.same([...keys], ['odradek'])
})

t.test('a segment that goes on where the log has begun a later epoch', async (t) => {
  const takenOverBeside = async (t: Test, stored: Records, meanwhile?: (topic: TieredTopic) => Promise<void>) => {
    const topic = await filled(t)
    const bytes = Buffer.concat([await stored(topic), otherRecord(topic, 10)])
    await storeAsRival(topic, { startOffset: 9, endOffset: 10 }, bytes)
    await topic.restart('stop', () => claimAsRival(topic))
    await topic.write(numbered(10, 16))
    await meanwhile?.(topic)
    await takeOver(topic)
    await topic.rounds(30)
    return topic
  }
  await t.test('stops the uploads if it has other records before that', async (t) => {
    const topic = await takenOverBeside(t, otherRecord)
    t.match(lastError(topic), CLASH)
    t.same(await topic.read(), numbered(0, 16))
  })
  await t.test('does not if it has the same, as after an unclean election', async (t) => {
    const topic = await takenOverBeside(t, ownRecord)
    t.same([lastError(topic), await topic.offset(-4), await topic.read()], [undefined, 15, numbered(0, 16)])
  })
  const damage = async (topic: TieredTopic) => {
    await topic.restart('stop', () => damageOnDisk(topic, 70))
    await topic.read(9)
  }
  await t.test('is listed if the shared record is damaged on the disk', async (t) => {
    const topic = await takenOverBeside(t, ownRecord, damage)
    t.has(topic.tiering.status()[0], { remoteSegments: 4 })
  })
  await t.test('brings back a shared record that was given up', async (t) => {
    const topic = await takenOverBeside(t, ownRecord, async (topic) => {
      await damage(topic)
      await topic.cluster.outcome(acceptLoss(topic.log))
    })
    t.same([lastError(topic), await topic.read()], [undefined, numbered(0, 16)])
  })
})

t.test('a segment that has the epoch of the log only in its middle stops the uploads', async (t) => {
  const topic = await filled(t)
  await topic.restart('stop')
  await topic.write(numbered(10, 11))
  await topic.rounds()
  const bytes = Buffer.concat([9, 10, 11].map((offset) => otherRecord(topic, offset)))
  await storeAsRival(topic, { startOffset: 9, endOffset: 11 }, bytes)
  await topic.restart('stop', () => claimAsRival(topic))
  await topic.write(numbered(11, 16))
  await takeOver(topic)
  await topic.rounds(10)
  t.match(lastError(topic), CLASH)
  t.same(await topic.read(), numbered(0, 16))
})

t.test('a segment that arrives after the same offsets have left the disk', async (t) => {
  const restartedBeside = async (t: Test, stored: Records) => {
    const topic = await filled(t)
    const bytes = await stored(topic)
    await topic.write(numbered(10, 16))
    await topic.offloaded()
    await storeAsRival(topic, NINTH, bytes)
    await topic.restart('stop')
    await topic.rounds(10)
    t.same(await topic.read(), numbered(0, 16))
    return topic
  }
  const listedKey = (topic: TieredTopic) =>
    topic.keys().find((key) => /\/0+9-/.test(key) && [...batches(topic.bucket.objects.get(key)!)].length === 3)!
  await t.test('is not listed if it has other records', async (t) => {
    t.has((await restartedBeside(t, otherRecord)).tiering.status()[0], { lastError: undefined, remoteSegments: 5 })
  })
  await t.test('hides no record that the other copy has given up', async (t) => {
    await restartedBeside(t, ({ cluster }) => filler(9, 10, cluster.partition().leaderEpoch).buffer)
  })
  await t.test('is listed if it has the same records', async (t) => {
    t.has((await restartedBeside(t, ownRecord)).tiering.status()[0], { lastError: undefined, remoteSegments: 6 })
  })
  await t.test('does not replace the listed one when that is damaged', async (t) => {
    const topic = await restartedBeside(t, otherRecord)
    topic.bucket.objects.get(listedKey(topic))![70]! ^= 1
    t.match((await topic.scrub('scrub', true)).losses, [{ start: 9, end: 10 }])
    t.has(topic.tiering.status()[0], { remoteSegments: 5 })
  })
  await t.test('holds up no upload if the store refuses to read the listed one', async (t) => {
    const topic = await filled(t)
    const bytes = await ownRecord(topic)
    await topic.write(numbered(10, 16))
    await topic.offloaded()
    const listed = listedKey(topic)
    await storeAsRival(topic, NINTH, bytes)
    topic.bucket.faults = (operation, key) =>
      operation === 'read' && key === listed ? { failure: 'refused' } : undefined
    await topic.restart('stop')
    await topic.write(numbered(16, 22))
    await topic.rounds(10)
    t.same([lastError(topic), await topic.offset(-4)], [undefined, 21])
  })
  await t.test('is listed if it has records that were given up', async (t) => {
    const topic = await filled(t)
    const bytes = await ownRecord(topic)
    await topic.write(numbered(10, 16))
    await topic.offloaded()
    topic.bucket.objects.get(listedKey(topic))![70]! ^= 1
    await topic.scrub('scrub', true)
    t.match((await topic.scrub('accept-loss')).losses, [{ start: 9, end: 10 }])
    await storeAsRival(topic, NINTH, bytes)
    await topic.restart('stop')
    await topic.rounds(10)
    t.same(await topic.read(), numbered(0, 16))
  })
  await t.test('brings back a record that was given up before its upload', async (t) => {
    const topic = await filled(t)
    const bytes = await ownRecord(topic)
    damageOnDisk(topic, 70)
    await topic.write(numbered(10, 16))
    await topic.rounds(10)
    await topic.cluster.outcome(acceptLoss(topic.log))
    await topic.offloaded()
    await storeAsRival(topic, NINTH, bytes)
    await topic.restart('stop')
    await topic.rounds(10)
    t.same(await topic.read(), numbered(0, 16))
  })
})

/** Damages offset 11 on the disk. `store` adds the offsets 9 to 11 of another copy, which differ from `otherFrom` on. */
async function damagedAtEnd(t: Test, otherFrom: number) {
  const topic = await filled(t)
  await topic.write(numbered(10, 12))
  const stored: Buffer[] = []
  for (const offset of [9, 10, 11]) stored.push(await (offset < otherFrom ? ownRecord : otherRecord)(topic, offset))
  damageOnDisk(topic, -2)
  await topic.write(numbered(12, 16))
  await topic.rounds(10)
  return {
    topic,
    giveUp: () => topic.cluster.outcome(acceptLoss(topic.log)),
    store: () => storeAsRival(topic, { startOffset: 9, endOffset: 11 }, Buffer.concat(stored)),
  }
}

for (const [title, otherFrom, remoteSegments] of [
  ['is listed if it has the same records before that', 12, 6],
  ['is not listed if it has others before that', 10, 5],
] as const) {
  t.test(`a late segment that ends in a record that was given up on the disk ${title}`, async (t) => {
    const { topic, giveUp, store } = await damagedAtEnd(t, otherFrom)
    await giveUp()
    await topic.offloaded()
    await store()
    await topic.restart('stop')
    await topic.rounds(10)
    t.has(topic.tiering.status()[0], { lastError: undefined, remoteSegments })
  })
}

t.test(
  'a take-over that cannot compare a record that was given up waits until that segment is moved away',
  async (t) => {
    const { topic, giveUp, store } = await damagedAtEnd(t, 11)
    claimAsRival(topic)
    await topic.rounds(10)
    await store()
    await giveUp()
    await takeOver(topic)
    await topic.rounds(10)
    t.match(lastError(topic), CLASH)
    removeAll(topic, /\/0{19}9-/)
    await topic.offloaded()
    t.same([lastError(topic), await topic.read()], [undefined, [...numbered(0, 11), ...numbered(12, 16)]])
  },
)

t.test('a segment that arrives after a restore with a dump fills what both lacked', async (t) => {
  const topic = await tiered(t)
  const { cluster, bucket } = topic
  await topic.offset(-1)
  for (const [baseSequence, value] of numbered(0, 13).entries()) {
    const timestamp = Math.floor(cluster.world.time.wallMs())
    const records = batchOf([value], { producerId: 7, producerEpoch: 0, baseSequence, timestamp })
    const topicData = [{ name: 't', partitionData: [{ index: 0, records }] }]
    await cluster.ask(1, API_KEY.PRODUCE, { acks: -1, timeoutMs: 1000, topicData }, { version: 12 })
  }
  await topic.offloaded()
  const dumped: Buffer[] = []
  for (let offset = 5; offset < 13; offset++) dumped.push(await ownRecord(topic, offset))
  const dump = dumpOf(topic, dumped, cluster.topic().id)
  await loseDisk(topic)
  const late = [...bucket.objects].filter(([key]) => /\/0{19}[36]-/.test(key))
  for (const [key] of late) bucket.objects.delete(key)
  await restore(topic, { dump, acceptsLoss: true })
  t.same(await topic.read(), [...numbered(0, 3), ...numbered(5, 13)])
  for (const [key, bytes] of late) bucket.objects.set(key, bytes)
  await topic.restart('stop')
  await topic.rounds(10)
  t.same(await topic.read(), numbered(0, 13))
})
