import t from 'tap'
import { batches } from '../../../protocol/records/batch.ts'
import { buildBatch } from '../../../protocol/records/build.ts'
import { downConvert } from '../../../protocol/records/convert.ts'
import { readMessages } from '../../../protocol/records/legacy.ts'
import { readRecords } from '../../../protocol/records/record.ts'
import { ZERO_UUID } from '../../../protocol/wire/uuid.ts'
import { RESOURCE } from '../../../src/metadata/image.ts'
import { clusterWithTopic } from '../cluster.ts'

interface Scenario {
  /** A segment for each word, with a key for each letter. A capital letter is a tombstone. */
  readonly before: string
  /** What broker 2 misses. */
  readonly after: string
  /** Brokers 1 and 3 lose the segment at this offset, and have the first segment again as it was before compaction. */
  readonly lost?: number
  /** Broker 3 keeps its list of gaps, and has damage in the segment at this offset. */
  readonly damaged?: number
  /** Broker 3 loses nothing, but cannot help. */
  readonly third?: 'away' | 'half copied'
  /** All brokers have the segment at this offset in the format of Apache Kafka 0.10. */
  readonly legacy?: number
}

/** Brokers 1 and 3 compact what broker 2 has missed, and then lose their lists of gaps. Returns what both have at the end. */
async function afterLostLists({ before, after, lost, damaged, third, legacy }: Scenario) {
  const c = await clusterWithTopic()
  const configs = { 'cleanup.policy': 'compact', 'delete.retention.ms': '0', 'internal.segment.bytes': '100' }
  for (const [key, value] of Object.entries(configs)) c.setConfig(RESOURCE.TOPIC, 't', key, value)
  const write = async (word: string, compactedOn: readonly number[]) => {
    const records = buildBatch({
      records: [...word].map((letter) => ({
        timestamp: c.time.wallMs(),
        key: Buffer.from(letter.toLowerCase()),
        value: letter === letter.toLowerCase() ? Buffer.of(1) : null,
      })),
    })
    const entries = [{ topic: 't', topicId: ZERO_UUID, partition: 0, records }]
    void c.leader().replicas.append({ acks: -1, timeoutMs: 1000, origin: 'client', apiVersion: 11, entries })
    await c.run(600)
    for (const node of c.nodes) if (node.isUp) node.partition().log.roll()
    await c.run(10)
    for (const id of compactedOn) void c.node(id).compactAlone()
    await c.run(600)
  }
  for (const word of before.split(' ')) await write(word, [])
  await c.node(2).stop()
  c.fence(2)
  c.change({ isr: [1, 3] })
  await c.run(40_000)
  for (const word of after.split(' ')) await write(word, [1, 3])
  c.controllerResponds = false
  for (const id of [1, 3]) await c.node(id).stop()
  const stem = (offset: number | undefined) => `/data/t-0/${String(offset).padStart(20, '0')}`
  for (const id of damaged === undefined && third === undefined ? [1, 3] : [1]) {
    const { disk } = c.node(id)
    disk.remove('/data/t-0/segment-gap-checkpoint')
    for (const path of disk.paths()) if (path.startsWith(stem(lost))) disk.remove(path)
    if (lost !== undefined) disk.tamper(`${stem(0)}.log`, c.node(2).disk.peek(`${stem(0)}.log`))
  }
  if (damaged !== undefined)
    c.node(3)
      .disk.open(`${stem(damaged)}.log`)
      .write(30, [Buffer.of(9)])
  for (const { disk } of legacy === undefined ? [] : c.nodes)
    disk.tamper(`${stem(legacy)}.log`, downConvert([disk.peek(`${stem(legacy)}.log`)!], 1))
  c.pause(2)
  await c.start(2)
  if (third === 'away') c.fence(3)
  else await c.start(3)
  if (third === 'half copied') c.node(3).partition().log.damage.isHalfCopied = true
  await c.start(1)
  await c.run(30_000)
  return (third ? [1] : [1, 3]).map((id) => {
    const { ranges, isHalfCopied, unchecked } = c.node(id).partition().log.damage
    if (ranges.length > 0) return { isHalfCopied }
    const records = [...batches(c.bytes(id))].flatMap<{ key: Buffer | null }>((one) =>
      one.magic < 2 ? readMessages(one) : [...readRecords(one)],
    )
    const keys = records.map(({ key }) => String(key))
    return { keys: keys.sort().join(''), isUnchecked: unchecked.after(0).length > 0 }
  })
}

t.test(
  'two replicas that doubt the same gap settle it, although one that is far behind has a value there',
  async (t) => {
    const logs = await afterLostLists({ before: 'w k x', after: 'ky yz a' })
    t.match(logs, Array(2).fill({ keys: 'akwxyz' }))
    t.ok(
      logs.some(({ isUnchecked }) => isUnchecked),
      'odradek doctor lists the gap',
    )
  },
)

t.test('they do not take that value if its tombstone has expired', async (t) => {
  t.match(await afterLostLists({ before: 'w k x', after: 'Ky yz a b' }), Array(2).fill({ keys: 'abwxyz' }))
})

t.test('a log in doubt begins no copy of a replica that has damage elsewhere', async (t) => {
  const logs = await afterLostLists({ before: 'w k x', after: 'k v u y yz a', damaged: 4 })
  t.match(logs, Array(2).fill({ keys: 'akuvwxyz' }))
})

t.test('a tombstone that only the replica far behind has keeps the gap from counting as compaction', async (t) => {
  const logs = await afterLostLists({ before: 'vk xK w', after: 'uy yz a', lost: 2 })
  t.match(logs, Array(2).fill({ isHalfCopied: false }))
})

t.test('that tombstone also counts if no other replica answers', async (t) => {
  const logs = await afterLostLists({ before: 'vk xK w', after: 'uy yz a', lost: 2, third: 'away' })
  t.match(logs, [{ isHalfCopied: false }])
  t.match(
    await afterLostLists({ before: 'w k x', after: 'ky yz a', third: 'away' }),
    [{ keys: 'akwxyz' }],
    'a value does not',
  )
})

t.test('the values of a half-copied replica keep a gap from counting as compaction', async (t) => {
  const logs = await afterLostLists({ before: 'w k x', after: 'uy v yz a', lost: 5, third: 'half copied' })
  t.match(logs, [{ isHalfCopied: false }])
})

t.test('a record in an old format keeps no later gap from counting as compaction', async (t) => {
  const logs = await afterLostLists({ before: 'w k x', after: 'ky yz a', third: 'away', legacy: 0 })
  t.match(logs, [{ keys: 'akwxyz' }])
})
