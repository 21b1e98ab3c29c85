import t from 'tap'
import { batches } from '../../../protocol/records/batch.ts'
import { RESOURCE } from '../../../src/metadata/image.ts'
import { record } from '../../../src/metadata/record.ts'
import { checksumOf } from '../../../src/tiered/owner/claims.ts'
import type { RestorePlan } from '../../../src/tiered/restore/plan.ts'
import { batchOf } from '../../api/harness.ts'
import { numbered, TIERED, type TieredTopic } from '../harness.ts'
import { range } from './model.ts'
import { beginTransaction, dumpOf, endTransaction, loseDisk, removeAll, restore, simulated } from './simulated.ts'

const configsOf = ({ cluster }: TieredTopic, name = 't') =>
  Object.fromEntries(cluster.components(1).loader.image.configs.of(RESOURCE.TOPIC, name))

const notesIn = ({ bucket }: TieredTopic) => new Map([...bucket.objects].filter(([key]) => key.startsWith('odradek/')))

/** Puts back the claim and the list of topics of an earlier time, as a slow copy has them. */
function setNotes(topic: TieredTopic, notes: ReadonlyMap<string, Buffer>): void {
  removeAll(topic, /^odradek\//)
  for (const [key, bytes] of notes) topic.bucket.objects.set(key, bytes)
}

function changeClaims(
  { bucket: { objects } }: TieredTopic,
  change: (content: Record<string, unknown>) => object,
): void {
  for (const [key, bytes] of objects) {
    if (!key.endsWith('.json')) continue
    const content = change(JSON.parse(String(bytes)).content)
    objects.set(key, Buffer.from(JSON.stringify({ format: 1, content, crc32c: checksumOf(content) })))
  }
}

/** Returns what a dump has: the batches of the topic, but not these aborted ones. */
async function batchesIn(topic: TieredTopic, aborted: readonly number[] = []): Promise<Buffer[]> {
  const all: Buffer[] = []
  for (let offset = 0; offset < topic.log.logEndOffset;) {
    for (const { bytes, baseOffset, nextOffset } of batches((await topic.cluster.fetch(1, offset)).records!)) {
      if (!aborted.includes(baseOffset)) all.push(Buffer.from(bytes))
      offset = nextOffset
    }
  }
  return all
}

for (const [damage, note, config] of [
  [
    /owners/,
    /has no lease of this cluster; the list of topics from .* is used instead/,
    { 'local.retention.bytes': '1' },
  ],
  [/^odradek/, /rebuilt from the names of the objects[\s\S]*no lease lists the topic t/, { 'retention.ms': '-1' }],
] as const) {
  for (const how of ['missing', 'damaged']) {
    t.test(`no record is lost if the objects ${damage} are ${how}`, async (t) => {
      const topic = await simulated(t)
      const { objects } = topic.bucket
      await topic.fill()
      const { id } = topic.cluster.topic()
      await loseDisk(topic)
      if (how === 'missing') removeAll(topic, damage)
      else for (const key of objects.keys()) if (damage.test(key)) objects.set(key, Buffer.alloc(0))
      const { notes } = (await restore(topic))!
      t.match(
        notes.join('\n').replace(/^\S+ in memory cannot be used: it is not JSON/, 'has no lease of this cluster'),
        note,
      )
      t.has(configsOf(topic), config)
      await topic.configure(TIERED)
      await topic.write(numbered(9, 16))
      await topic.offloaded()
      await loseDisk(topic)
      t.same((await restore(topic))!.notes, [], 'the store is whole again')
      t.same([topic.cluster.topic().id, await topic.read()], [id, numbered(0, 15)])
    })
  }
}

t.test('a restore without a claim is refused if a cluster claims the store while it waits', async (t) => {
  const topic = await simulated(t)
  await topic.fill()
  await loseDisk(topic)
  const notes = notesIn(topic)
  removeAll(topic, /^odradek/)
  const refused = restore(topic).catch(String)
  topic.bucket.faults = (_, key) => void (key === '' && setNotes(topic, notes))
  t.match(await refused, /still running.*add --rehearse/)
})

t.test('a restore is refused if its owner comes back after the plan', async (t) => {
  const topic = await simulated(t)
  const { objects } = topic.bucket
  await topic.fill()
  await loseDisk(topic)
  const prepare = async () => {
    const key = [...objects.keys()].find((name) => name.includes('/owners/'))!
    objects.set(key.replace(/\/\d{12}/, '/000000009999'), objects.get(key)!)
  }
  await t.rejects(restore(topic, { prepare }), /still running/)
})

t.test('topics that are newer than the claim come back, and deleted ones do not', async (t) => {
  const topic = await simulated(t)
  const { cluster, bucket } = topic
  await topic.fill()
  const [early, ofFirst] = [notesIn(topic), new Map([...bucket.objects].filter(([key]) => key.startsWith('t-')))]
  await topic.delete()
  await cluster.createTopic('t', { configs: TIERED })
  await topic.rounds(30)
  await topic.write(numbered(0, 4, 'new'))
  await topic.offloaded()
  const late = notesIn(topic)
  for (const [key, bytes] of ofFirst) bucket.objects.set(key, bytes)
  const stored = new Map(bucket.objects)
  const restoresWith = async (notes: ReadonlyMap<string, Buffer>, change = () => {}) => {
    await loseDisk(topic)
    bucket.objects.clear()
    for (const [key, bytes] of stored) bucket.objects.set(key, bytes)
    setNotes(topic, notes)
    change()
    const plan = await restore(topic)
    t.same(await topic.read(), numbered(0, 3, 'new'))
    return plan!.notes.join('\n')
  }
  t.match(
    await restoresWith(early),
    /segments that are newer than its lease.*--rehearse\n.*a later topic has the same name/,
  )
  t.match(
    await restoresWith(late),
    /^the objects of t \(\S+\) are left out: their topic was deleted, or its tiering turned off$/,
  )
  const asEarlierRelease = () => changeClaims(topic, ({ gone: _, ...content }) => content)
  t.match(await restoresWith(late, asEarlierRelease), /their topic was deleted/)
})

t.test('the topics of a cluster without a claim are restored only by name', async (t) => {
  const topic = await simulated(t)
  await topic.fill()
  await loseDisk(topic)
  changeClaims(topic, (content) => ({ ...content, clusterIds: ['other'], topics: [], atMs: 0 }))
  await t.rejects(restore(topic), /has no tiered topics; the objects of t .* --restore=unclaimed/)
  await t.rejects(restore(topic, { owner: 'nobody' }), /has no cluster nobody; give --restore without an id/)
  await restore(topic, { owner: 'unclaimed' })
  t.same(await topic.read(), numbered(0, 9))
})

t.test('a cluster without any claim leaves out the topics that another one claims', async (t) => {
  const topic = await simulated(t)
  await topic.fill()
  await loseDisk(topic)
  const { objects } = topic.bucket
  for (const [key, bytes] of [...objects])
    objects.set(key.replace(/^t-0-[\w-]{22}/, `mine-0-${'B'.repeat(21)}A`), bytes)
  const { topics, notes } = (await restore(topic, { owner: 'unclaimed' }))!
  t.same(
    topics.map(({ name }) => name),
    ['mine'],
  )
  t.match(notes.join('\n'), /the objects of t \(\S+\) are left out: they are of another cluster/)
})

t.test('a dump commits a transaction that begins the log, although neither has its marker', async (t) => {
  const topic = await simulated(t)
  await beginTransaction(topic, 'v0000')
  await topic.write(numbered(1, 4))
  await endTransaction(topic, true)
  await topic.offloaded()
  const dump = dumpOf(topic, (await batchesIn(topic)).slice(0, 2), topic.cluster.topic().id)
  await loseDisk(topic)
  await restore(topic, { dump })
  t.has(await topic.poll(0), { lastStableOffset: 4, abortedTransactions: { length: 0 } })
})

t.test('a transaction that outlasts a gap keeps its outcome, and one that may end there is named', async (t) => {
  const topic = await simulated(t)
  await beginTransaction(topic, 'v0000')
  await beginTransaction(topic, 'v0001', 8)
  await topic.write(numbered(2, 4))
  await endTransaction(topic, true, 8)
  await topic.write(numbered(5, 9))
  await endTransaction(topic, true)
  await topic.write(numbered(10, 13))
  await topic.offloaded()
  await loseDisk(topic)
  removeAll(topic, /03-/)
  const { notes } = (await restore(topic, { acceptsLoss: true }))!
  t.match(notes[0], 'marker of producer 8, so its records in the offsets 1 to 2 count as aborted')
  t.has(await topic.poll(0), { abortedTransactions: { length: 1, 0: { firstOffset: 1 } } })
})

t.test('the timestamps of records do not make a topic count as deleted', async (t) => {
  const topic = await simulated(t)
  const { objects } = topic.bucket
  await topic.fill()
  await loseDisk(topic)
  changeClaims(topic, ({ gone: _, ...content }) => ({ ...content, atMs: Number(content.atMs) + 3_600_000 }))
  const copyAs = (name: string, id: string) => {
    for (const key of topic.keys('').filter((one) => one.startsWith('t-') && !one.endsWith('manifest')))
      objects.set(key.replace(/^t-0-[\w-]{22}/, `${name}-0-${id.repeat(21)}A`), objects.get(key)!)
  }
  copyAs('late', 'B')
  copyAs('t', 'C')
  await t.rejects(restore(topic), /named t, and only the timestamps of records say/)
  t.same(
    (await restore(topic, { acceptsLoss: true }))!.topics.map(({ name }) => name),
    ['t', 'late'],
  )
})

t.test('only the segments of which the dump has a retained offset are verified', async (t) => {
  const topic = await simulated(t)
  await topic.fill(16)
  const all = await batchesIn(topic)
  await topic.truncate(4)
  await topic.rounds()
  const { id } = topic.cluster.topic()
  await loseDisk(topic)
  for (const key of topic.keys()) topic.bucket.objects.get(key)!.fill(0)
  const damageWith = async (from: number, to: number) => {
    let damage: string[] = []
    const prepare = async ({ topics }: RestorePlan) => {
      damage = topics[0]!.partitions[0]!.damage.map(
        ({ segment, lost }) => `${segment.startOffset} lacks [${lost.flatMap(({ start, end }) => range(start, end))}]`,
      )
      throw new Error('planned')
    }
    const dump = dumpOf(topic, all.slice(from, to), id)
    await t.rejects(restore(topic, { dump, acceptsLoss: true, prepare }), /planned/)
    return damage
  }
  t.same(await damageWith(4, 11), ['3 lacks []', '6 lacks []', '9 lacks [11]'])
  t.same(await damageWith(5, 12), ['3 lacks [4]', '6 lacks []', '9 lacks []'])
  t.same(await damageWith(15, 16), [])
})

for (const hasIndex of [true, false]) {
  t.test(
    `a damaged segment ${hasIndex ? 'with' : 'without'} its transaction index leaves no aborted record visible`,
    async (t) => {
      const topic = await simulated(t)
      await beginTransaction(topic, 'v0000')
      await endTransaction(topic, false)
      await topic.write(numbered(2, 7))
      await topic.offloaded()
      const all = await batchesIn(topic)
      const dump = dumpOf(topic, all.slice(2), topic.cluster.topic().id)
      await loseDisk(topic)
      const { objects } = topic.bucket
      objects.get(topic.keys()[0]!)![all[0]!.length + all[1]!.length - 2]! ^= 1
      if (!hasIndex) objects.get(topic.keys('.txnindex')[0]!)![5]! ^= 1
      await t.rejects(restore(topic, { dump }), hasIndex ? /t-0 lacks the offset 1,/ : /t-0 lacks the offsets 0 to 1,/)
      await restore(topic, { dump, acceptsLoss: true })
      t.equal((await topic.poll(0)).abortedTransactions!.length, hasIndex ? 1 : 0)
      const values = (await topic.read(0)).filter((value) => value.startsWith('v'))
      t.same(values, [...(hasIndex ? ['v0000'] : []), ...numbered(2, 7)])
    },
  )
}

t.test('a topic that the cluster rejects ends the restore at once, and the store stays as it is', async (t) => {
  const topic = await simulated(t)
  const { objects } = topic.bucket
  await topic.fill()
  await loseDisk(topic)
  const intact = new Map(objects)
  const refuses = async (change: object, message: RegExp) => {
    for (const [key, bytes] of intact) objects.set(key, bytes)
    changeClaims(topic, (content) => ({ ...content, topics: [{ ...(content.topics as object[])[0], ...change }] }))
    const [before, sinceMs] = [new Map(objects), topic.cluster.world.time.wallMs()]
    await t.rejects(restore(topic), message)
    t.same([objects, topic.cluster.world.time.wallMs() - sinceMs < 1000], [before, true])
  }
  await refuses({ configs: { ...TIERED, 'cleanup.policy': 'compact' } }, /cannot create t: .*cleanup.policy/)
  await refuses({ configs: { 'from.the.future': '1' } }, /cannot create t: .*from.the.future/)
  await refuses({ partitions: 100_000 }, /cannot create t: .*100000 partitions/)
  await topic.cluster.createTopic('t', {})
  await refuses({}, /the topic t exists already/)
})

t.test('a config that only an older Apache Kafka accepts does not keep its topic from being restored', async (t) => {
  const topic = await simulated(t)
  const { cluster } = topic
  await topic.fill()
  const old = { resourceType: 2, resourceName: 't', name: 'message.format.version', value: '3.0-IV1' }
  await cluster.outcome(cluster.components(1).quorum.append([record('ConfigRecord', 0, old)]))
  await cluster.stop(1)
  await cluster.boot(1)
  await topic.rounds(20)
  await loseDisk(topic)
  await restore(topic)
  t.same(await topic.read(), numbered(0, 9))
})

t.test('segments without a manifest are read in a directory, unless their upload was not complete', async (t) => {
  const topic = await simulated(t)
  await topic.write(numbered(0, 4))
  await beginTransaction(topic, 'gone')
  await endTransaction(topic, false)
  await topic.write(numbered(6, 13))
  await topic.offloaded()
  const timestamp = topic.cluster.world.time.wallMs()
  await loseDisk(topic)
  removeAll(topic, /manifest$|09-.*snapshot$/)
  const txnIndex = topic.keys('.txnindex')[0]!
  const bytes = topic.bucket.objects.get(txnIndex)!
  topic.bucket.objects.delete(txnIndex)
  await t.rejects(restore(topic), /lacks the offsets 3 to 5, since .* lacks its transaction index/)
  topic.bucket.objects.set(txnIndex, bytes)
  const plan = (await restore(topic))!
  t.match(plan.notes, [/t-0 lacks its offsets from 9 on, whose upload was not complete/])
  t.ok(timestamp - plan.topics[0]!.newestMs! < 60_000)
  t.same(await topic.read(6), numbered(6, 9))
  t.has(await topic.poll(3), { abortedTransactions: [{ firstOffset: 4 }] })
  await topic.rounds()
  t.equal(topic.keys('.rsm-manifest').length, 3)
})

for (const isCommit of [true, false]) {
  t.test(
    `a dump fills a gap and the end, and tells that their transactions were ${isCommit ? 'committed' : 'aborted'}`,
    async (t) => {
      const topic = await simulated(t)
      await topic.write(numbered(0, 2))
      await beginTransaction(topic, 'v0002')
      await topic.write(numbered(3, 4))
      await endTransaction(topic, isCommit)
      await topic.write(numbered(5, 8))
      await beginTransaction(topic, 'v0008', 8)
      await topic.write(numbered(9, 10))
      await endTransaction(topic, isCommit, 8)
      await topic.offloaded()
      const dump = dumpOf(topic, await batchesIn(topic, isCommit ? [] : [2, 8]), topic.cluster.topic().id)
      await loseDisk(topic)
      removeAll(topic, /03-/)
      let puts = 0
      topic.bucket.faults = (operation, key) =>
        operation === 'put' && key.endsWith('.log') && ++puts === 2 ? { failure: 'refused' } : undefined
      await t.rejects(restore(topic, { dump }), /cannot put/)
      t.has(await restore(topic, { dump }), { notes: { length: 0 }, topics: [{ recordsFromDump: 1 }] })
      t.same(
        (await topic.read()).filter((value) => value.startsWith('v')),
        numbered(0, 10).toSpliced(4, 1),
      )
      const aborted = [await topic.poll(0), await topic.poll(6)].map(({ abortedTransactions: all }) =>
        all!.map(({ firstOffset }) => firstOffset),
      )
      t.same([aborted, await topic.offset(-1)], [isCommit ? [[], []] : [[2], [8]], 11])
    },
  )
}

t.test('a dump with offsets far apart and large records becomes several segments', async (t) => {
  const topic = await simulated(t)
  await topic.fill(4)
  const offsets = [3, 4, 5, 2 ** 33]
  const large = offsets.map((baseOffset) =>
    batchOf([String(baseOffset).padEnd(baseOffset < 5 ? 9_000_000 : 0)], { baseOffset }),
  )
  const dump = dumpOf(topic, large, topic.cluster.topic().id)
  await loseDisk(topic)
  await restore(topic, { dump })
  t.same((await topic.read(3)).map(Number), offsets)
  t.same([topic.keys().length, await topic.offset(-1)], [11, 2 ** 33 + 1])
})

t.test('a dump is joined only with the same topic and the same records', async (t) => {
  const topic = await simulated(t)
  await topic.fill()
  const { id } = topic.cluster.topic()
  const same = await batchesIn(topic)
  const other = same.with(8, batchOf(['other'], { baseOffset: 8 }))
  const dumps = { older: -60_000, newer: 60_000 }
  await loseDisk(topic)
  const planOf = async (all: Buffer[], dumpedId: string | undefined, age: keyof typeof dumps, acceptsLoss = false) => {
    const dump = dumpOf(topic, all, dumpedId)
    const prepare = ({ notes, ofDump }: { notes: unknown; ofDump: unknown }) =>
      Promise.reject(JSON.stringify([ofDump, notes]))
    return restore(topic, { dump: { ...dump, takenMs: dump.takenMs + dumps[age] }, acceptsLoss, prepare }).catch(String)
  }
  const counts = "the dump's topic t, with 10 records and the offsets of 1 group,"
  t.equal(await planOf(same, id, 'older'), '[{"joined":["t"],"dropped":[],"unproven":[]},[]]')
  t.match(await planOf(same, undefined, 'older'), /"joined":\["t"\].*"unproven":\[\].*seem to be the same: t;/)
  t.match(
    await planOf(other, undefined, 'older'),
    `"dropped":["t"],"unproven":[]},["${counts} is left out: it was deleted`,
  )
  t.match(
    await planOf(same, 'B'.repeat(22), 'older'),
    `"dropped":["t"],"unproven":[]},["${counts} is left out: it was deleted`,
  )
  t.match(await planOf(same, 'B'.repeat(22), 'newer'), `Error: ${counts} is a later one`)
  t.match(await planOf(other, id, 'older'), `Error: ${counts} has other records than the store`)
  t.match(await planOf(other, id, 'older', true), /"dropped":\["t"\].*the loss is accepted/)
  removeAll(topic, /^odradek/)
  await restore(topic, { dump: dumpOf(topic, same, id) })
  t.has(configsOf(topic), { 'max.message.bytes': '9999' }, 'without a claim, the dump has the configs')
})
