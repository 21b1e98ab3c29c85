import t from 'tap'
import { ErrorCode } from '../../../protocol/errors.ts'
import { batches } from '../../../protocol/records/batch.ts'
import { buildBatch } from '../../../protocol/records/build.ts'
import { readRecords } from '../../../protocol/records/record.ts'
import { ZERO_UUID } from '../../../protocol/wire/uuid.ts'
import { buffersOf } from '../../../src/base/chunks.ts'
import { RESOURCE } from '../../../src/metadata/image.ts'
import { type Cluster, clusterWithTopic } from '../cluster.ts'

const LIVE_KEYS = 'w,x,y,a,b'

/** Writes w, gone, x, the tombstone of gone, y, a and b, each in a segment. Some brokers remove gone and its tombstone. */
async function deletedOn(compacting: readonly number[], first: readonly string[] = []): Promise<Cluster> {
  const c = await clusterWithTopic()
  const configs = { 'cleanup.policy': 'compact', 'delete.retention.ms': '0', 'internal.segment.bytes': '100' }
  for (const [key, value] of Object.entries(configs)) c.setConfig(RESOURCE.TOPIC, 't', key, value)
  for (const [offset, key] of [...first, 'w', 'gone', 'x', 'gone', 'y', 'a', 'b'].entries()) {
    const value = offset === first.length + 3 ? null : Buffer.of(1)
    const records = buildBatch({ records: [{ timestamp: c.time.wallMs(), key: Buffer.from(key), value }] })
    const entries = [{ topic: 't', topicId: ZERO_UUID, partition: 0, records }]
    void c.leader().replicas.append({ acks: -1, timeoutMs: 1000, origin: 'client', apiVersion: 11, entries })
    await c.run(600)
    for (const node of c.nodes) node.partition().log.roll()
    await c.run(10)
    if (offset >= first.length + 5) for (const id of compacting) void c.node(id).compactAlone()
    await c.run(600)
  }
  c.controllerResponds = false
  return c
}

/** Returns the keys that have a value for a reader of that replica. */
function stateOn(c: Cluster, id: number): string {
  const records = [...batches(c.bytes(id))].flatMap((batch) => [...readRecords(batch)])
  const newest = new Map(records.sort((a, b) => a.offset - b.offset).map(({ key, value }) => [String(key), value]))
  return [...newest].flatMap(([key, value]) => (value === null ? [] : key)).join()
}

async function damage(c: Cluster, id: number, offset: number): Promise<void> {
  const node = c.node(id)
  const { log } = node.partition()
  const segment = log.segments.find(({ baseOffset }) => baseOffset === offset)!
  node.logs.environment.tails.evictIdle(Number.POSITIVE_INFINITY)
  node.disk.open(segment.path).write(30, [Buffer.of(9)])
  await c.settled(log.repair.examine(segment))
  await c.run(2000)
}

/** Makes the leader's repair wait before it copies `offset` from its reference. Returns the function that resumes it. */
function holdRepairAt(c: Cluster, offset: number): () => void {
  const { promise, resolve } = Promise.withResolvers<void>()
  const { repair } = c.node(1).partition().log
  const run = repair.run.bind(repair)
  repair.run = (source, ranges) => {
    if (source.reference === undefined) return run(source, ranges)
    const { read } = source.reference
    source.reference.read = (from, end) => (from < offset ? read(from, end) : promise.then(() => read(from, end)))
    return run(source, ranges)
  }
  return resolve
}

async function loseLog(c: Cluster, id: number): Promise<void> {
  const node = c.node(id)
  await node.stop()
  c.change({ isr: [1, 2] })
  for (const path of node.disk.paths()) if (path.startsWith('/data/t-0/')) node.disk.remove(path)
  await c.start(id)
  await c.run(5000)
}

t.test('a follower that has copied the start of a log before its repair replaced it copies anew', async (t) => {
  const c = await deletedOn([2, 3])
  const resume = holdRepairAt(c, 0)
  await damage(c, 1, 3)
  await loseLog(c, 3)
  t.equal(stateOn(c, 3), 'w,gone,x')
  resume()
  await c.run(20_000)
  t.same([stateOn(c, 1), stateOn(c, 3)], [LIVE_KEYS, LIVE_KEYS])
})

/** The leader has got the deleted value from broker 2, and not yet its tombstone. */
async function halfCopied() {
  const c = await deletedOn([1, 3])
  const resume = holdRepairAt(c, 2)
  await damage(c, 1, 5)
  return { c, resume }
}

t.test('a follower copies no gap from a log that is half replaced', async (t) => {
  const { c, resume } = await halfCopied()
  await loseLog(c, 3)
  t.equal(stateOn(c, 3), 'w,gone,x')
  resume()
  await c.run(20_000)
  t.same([stateOn(c, 1), stateOn(c, 3)], [LIVE_KEYS, LIVE_KEYS])
})

t.test('a consumer passes no gap of a log that is half replaced, and then gets the tombstone', async (t) => {
  const { c, resume } = await halfCopied()
  const offsets: number[] = []
  const readOn = async () => {
    for (;;) {
      const { errorCode, records } = await c.settled(c.read(c.node(1), (offsets.at(-1) ?? -1) + 1))
      if (errorCode !== ErrorCode.NONE || records.length === 0) return errorCode
      for (const batch of batches(Buffer.concat(buffersOf(records)))) offsets.push(batch.baseOffset)
    }
  }
  t.same([await readOn(), offsets], [ErrorCode.KAFKA_STORAGE_ERROR, [0, 1, 2]])
  resume()
  await c.run(20_000)
  t.same([await readOn(), offsets], [ErrorCode.NONE, [0, 1, 2, 3, 4, 5, 6]])
})

t.test('a log that is half replaced is no reference, even below its damage', async (t) => {
  const { c } = await halfCopied()
  await damage(c, 3, 0)
  await c.run(10_000)
  t.same([stateOn(c, 3), c.node(3).partition().log.damage.lastRepairs[0]?.from], [LIVE_KEYS, [2]])
})

t.test('a reference that begins its own repair during the copy is given up', async (t) => {
  const c = await deletedOn([1, 3])
  const { repair } = c.node(3).partition().log
  const { promise, resolve } = Promise.withResolvers<void>()
  const run = repair.run.bind(repair)
  repair.run = (source, ranges) => promise.then(() => run(source, ranges))
  await damage(c, 3, 0)
  holdRepairAt(c, 2)
  await damage(c, 1, 5)
  resolve()
  await c.run(10_000)
  t.same([stateOn(c, 3), c.node(3).partition().log.damage.lastRepairs[0]?.from], [LIVE_KEYS, [2]])
})

for (const [early, late] of [
  [1, 2],
  [2, 1],
] as const)
  t.test(`two replicas repair each other if only broker ${early} has damage before the last gap`, async (t) => {
    const c = await deletedOn([1, 2], ['u', 'v'])
    await c.node(3).stop()
    c.fence(3)
    c.change({ isr: [1, 2] })
    await c.run(1000)
    c.node(early).logs.environment.tails.evictIdle(Number.POSITIVE_INFINITY)
    c.node(early)
      .disk.open('/data/t-0/00000000000000000001.log')
      .write(30, [Buffer.of(9)])
    await damage(c, late, 7)
    await c.run(60_000)
    for (const id of [1, 2]) t.same(c.node(id).partition().log.damage.ranges, [])
    t.same([stateOn(c, 1), stateOn(c, 2)], Array(2).fill(`u,v,${LIVE_KEYS}`))
  })
