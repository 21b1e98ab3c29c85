import t from 'tap'
import { batches } from '../../protocol/records/batch.ts'
import { buildBatch } from '../../protocol/records/build.ts'
import { readRecords } from '../../protocol/records/record.ts'
import { ZERO_UUID } from '../../protocol/wire/uuid.ts'
import { RESOURCE } from '../../src/metadata/image.ts'
import { clusterWithTopic } from './cluster.ts'

const RETENTION_MS = 5000
const BACKOFF_MS = 15_000
const ALL = [1, 2, 3]

/** Returns a cluster whose topic has the value k and its tombstone K in closed segments. */
async function withTombstone(backoffMs = 3_600_000) {
  const c = await clusterWithTopic({ config: { 'log.cleaner.backoff.ms': backoffMs } })
  const configs = { 'cleanup.policy': 'compact', 'delete.retention.ms': String(RETENTION_MS) }
  for (const [key, value] of Object.entries(configs)) c.setConfig(RESOURCE.TOPIC, 't', key, value)
  /** A capital letter is a tombstone. */
  const write = async (letter: string, bytes = 1) => {
    const key = letter.toLowerCase()
    const record = { key: Buffer.from(key), value: key === letter ? Buffer.alloc(bytes) : null }
    const records = buildBatch({ records: [{ timestamp: c.time.wallMs(), ...record }] })
    const entries = [{ topic: 't', topicId: ZERO_UUID, partition: 0, records }]
    void c.leader().replicas.append({ acks: 1, timeoutMs: 1000, origin: 'client', apiVersion: 11, entries })
    await c.run(1200)
    for (const node of c.nodes) if (node.isUp) node.partition().log.roll()
    await c.run(10)
  }
  const compact = async (ids: readonly number[]) => {
    for (const id of ids) await c.settled(c.node(id).logs.cleaner.compactNow())
  }
  /** Each of the brokers compacts a new record, `ms` from now. */
  const compactAfter = async (ms: number, ids: readonly number[]) => {
    await c.run(ms)
    await write('x')
    await compact(ids)
  }
  const leftOn = (id: number) =>
    [...batches(c.bytes(id))]
      .flatMap((batch) => [...readRecords(batch)].filter(({ key }) => String(key) === 'k'))
      .map(({ value }) => (value === null ? 'K' : 'k'))
      .join('')
  for (const letter of 'kK') await write(letter)
  return { c, write, compact, compactAfter, leftOn }
}

t.test('a tombstone stays for delete.retention.ms after the last replica has removed the value', async (t) => {
  const { compactAfter, leftOn } = await withTombstone()
  for (let round = 0; round < 3; round++) await compactAfter(RETENTION_MS, [1, 2])
  t.same(ALL.map(leftOn), ['K', 'K', 'kK'])
  await compactAfter(0, [3, 1, 2])
  await compactAfter(0, ALL)
  t.same(ALL.map(leftOn), ['K', 'K', 'K'], 'a consumer that has the value from broker 3 still finds the tombstone')
  await compactAfter(RETENTION_MS, ALL)
  t.same(ALL.map(leftOn), ['', '', ''])
})

t.test('a small log needs no further records for that, so it takes as many writes as on one broker', async (t) => {
  const { c, compact, compactAfter, leftOn } = await withTombstone(BACKOFF_MS)
  await compact(ALL)
  t.type(c.node(1).partition().log.compaction.withheldTo, 'number')
  await c.run(BACKOFF_MS)
  await compactAfter(RETENTION_MS, ALL)
  t.same(ALL.map(leftOn), ['', '', ''])
})

t.test('that pass is repeated if it was cancelled', async (t) => {
  const { c, compact, compactAfter, leftOn } = await withTombstone(BACKOFF_MS)
  await compact(ALL)
  const { disk } = c.node(1)
  const { compaction } = c.node(1).partition().log
  const open = disk.open.bind(disk)
  let cancelled = 0
  disk.open = (path, ...rest) => {
    if (path.endsWith('.log.cleaned') && cancelled++ === 0) compaction.cancel()
    return open(path, ...rest)
  }
  await c.run(2 * BACKOFF_MS)
  t.ok(cancelled)
  await compactAfter(RETENTION_MS, ALL)
  t.same(ALL.map(leftOn), ['', '', ''])
})

t.test('that pass leaves newer records to min.cleanable.dirty.ratio', async (t) => {
  const { c, write, compact, leftOn } = await withTombstone(BACKOFF_MS)
  await write('x', 10_000)
  await compact(ALL)
  for (const letter of 'kk') await write(letter)
  await c.run(BACKOFF_MS)
  t.same([leftOn(1), c.node(1).partition().log.compaction.withheldTo], ['Kkk', undefined])
})

t.test('a large log is not copied again, and its tombstones go one compaction later', async (t) => {
  const { c, compact, compactAfter, leftOn } = await withTombstone(BACKOFF_MS)
  for (const node of c.nodes) Object.defineProperty(node.partition().log, 'sizeBytes', { value: 17 * 1024 * 1024 })
  await compact(ALL)
  await c.run(BACKOFF_MS)
  await compactAfter(RETENTION_MS, ALL)
  t.same(ALL.map(leftOn), ['K', 'K', ''])
  await compactAfter(RETENTION_MS, ALL)
  t.same(ALL.map(leftOn), ['', '', ''])
})

t.test('a replica that is down holds tombstones back until it is removed, but no values', async (t) => {
  const { c, compactAfter, leftOn } = await withTombstone()
  await c.node(3).stop()
  c.fence(3)
  c.change({ isr: [1, 2] })
  for (let round = 0; round < 3; round++) await compactAfter(40_000, [1, 2])
  t.same([1, 2].map(leftOn), ['K', 'K'])
  c.change({ replicas: [1, 2] })
  for (let round = 0; round < 2; round++) await compactAfter(RETENTION_MS, [1, 2])
  t.same([1, 2].map(leftOn), ['', ''])
})

t.test('a broker that hangs delays one compaction, and not each', async (t) => {
  const { c, write, compact, compactAfter, leftOn } = await withTombstone()
  await compact([2, 3])
  c.change({ isr: [1, 2] })
  c.pause(1)
  const waits: boolean[] = []
  for (let round = 0; round < 2; round++) {
    const answer = c.node(1).partition().log.compaction.compactedElsewhere()
    waits.push(await Promise.race([answer!.then(() => false), c.time.settle().then(() => true)]))
    await c.run(1000)
    t.equal(await answer, 0)
  }
  t.same(waits, [true, false])
  c.resume(1)
  await write('x')
  for (let round = 0; round < 2; round++) await compactAfter(RETENTION_MS, [1])
  t.equal(leftOn(1), '')
})

t.test('no broker waits for a program that does not tell how far it has compacted', async (t) => {
  const { c, compactAfter, leftOn } = await withTombstone()
  c.node(1).onAnswer = () => ({ compactedTo: -1 })
  for (let round = 0; round < 2; round++) await compactAfter(RETENTION_MS, [1])
  t.equal(leftOn(1), '')
})

t.test('a broker stops asking about a log that it cannot compact again', async (t) => {
  const { c, compact } = await withTombstone(BACKOFF_MS)
  await compact([1])
  c.setConfig(RESOURCE.TOPIC, 't', 'cleanup.policy', 'delete')
  let questions = 0
  c.node(1).onFetch = (request) => {
    questions++
    return request
  }
  await c.run(3 * BACKOFF_MS)
  t.equal(questions, 0)
})
