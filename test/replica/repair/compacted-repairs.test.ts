import t from 'tap'
import { ErrorCode, ProtocolError } from '../../../protocol/errors.ts'
import { batches } from '../../../protocol/records/batch.ts'
import { buildBatch } from '../../../protocol/records/build.ts'
import { readRecords } from '../../../protocol/records/record.ts'
import { ZERO_UUID } from '../../../protocol/wire/uuid.ts'
import { acceptLoss } from '../../../src/log/operations/repair/accept-loss.ts'
import { AcceptedLoss } from '../../../src/log/state/damage/accepted-loss.ts'
import { RESOURCE } from '../../../src/metadata/image.ts'
import { type Cluster, clusterWithTopic, ROUNDS_MS } from '../cluster.ts'

async function compacted() {
  const c = await clusterWithTopic()
  for (const [key, value] of [
    ['cleanup.policy', 'compact'],
    ['delete.retention.ms', '0'],
  ] as const)
    c.setConfig(RESOURCE.TOPIC, 't', key, value)
  const write = async (key: string, value: Buffer | null, compactedOn: readonly number[] = []) => {
    const records = buildBatch({ records: [{ timestamp: c.time.wallMs(), key: Buffer.from(key), value }] })
    const entries = [{ topic: 't', topicId: ZERO_UUID, partition: 0, records }]
    void c.leader().replicas.append({ acks: -1, timeoutMs: 1000, origin: 'client', apiVersion: 11, entries })
    await c.run(600)
    for (const node of c.nodes) if (node.isUp) node.partition().log.roll()
    await c.run(10)
    for (const id of compactedOn) void c.node(id).compactAlone()
    await c.run(600)
  }
  const keysOn = (id: number) =>
    [...batches(c.bytes(id))]
      .flatMap((batch) => Array.from(readRecords(batch), ({ key }) => String(key)))
      .sort()
      .join()
  /** Returns the keys that have a value for a reader of that replica. */
  const stateOn = (id: number) => {
    const records = [...batches(c.bytes(id))].flatMap((batch) => [...readRecords(batch)])
    const newest = new Map(records.sort((a, b) => a.offset - b.offset).map(({ key, value }) => [String(key), value]))
    return [...newest].flatMap(([key, value]) => (value === null ? [] : key)).join()
  }
  return { c, write, keysOn, stateOn }
}

t.test('damage that the cleaner meets is repaired, and a tombstone that only it held brings no key back', async (t) => {
  const { c, write, keysOn } = await compacted()
  await write('gone', Buffer.of(1))
  await write('gone', null)
  for (const key of 'ab') await write(key, Buffer.of(1), [1, 2])
  t.same([keysOn(1), keysOn(3)], ['a,b', 'a,b,gone,gone'])
  const { log } = c.node(3).partition()
  c.node(3)
    .disk.open(log.segments[1]!.path)
    .write(0, [Buffer.alloc(30)])
  await write('c', Buffer.of(1), [3])
  t.same([keysOn(3), log.damage.repaired, log.damage.ranges], ['a,b,c', 1, []])
})

t.test('a follower that must copy a compacted log anew keeps what only it has until that is taken', async (t) => {
  const { c, write, keysOn } = await compacted()
  c.setConfig(RESOURCE.TOPIC, 't', 'internal.segment.bytes', '100')
  for (const key of ['only', 'x', 'gone']) await write(key, Buffer.of(1))
  await c.node(3).stop()
  c.change({ isr: [1, 2] })
  await write('gone', null)
  await c.run(40_000)
  for (const key of 'ab') await write(key, Buffer.of(1), [1, 2])
  t.equal(keysOn(1), 'a,b,only,x')
  for (const id of [1, 2])
    c.node(id)
      .disk.open(c.node(id).partition().log.segments[0]!.path)
      .write(30, [Buffer.of(9)])
  await c.start(3)
  await c.run(10_000)
  t.equal(keysOn(3), 'gone,only,x')
  const { log } = c.node(1).partition()
  new AcceptedLoss(c.node(1).disk, log.dir).write(log.damage.ranges)
  await c.run(20_000)
  t.same([keysOn(3), log.damage.ranges], ['a,b,only,x', []])
})

t.test('a copy anew is no loss, even if a restart has cost the leader its high watermark', async (t) => {
  const { c, write, keysOn } = await compacted()
  c.setConfig(RESOURCE.TOPIC, 't', 'internal.segment.bytes', '100')
  for (const key of ['x', 'gone']) await write(key, Buffer.of(1))
  await c.node(3).stop()
  c.change({ isr: [1, 2] })
  await write('gone', null)
  await c.run(40_000)
  for (const key of 'ab') await write(key, Buffer.of(1), [1, 2])
  for (const id of [1, 2]) await c.node(id).stop()
  const { disk } = c.node(1)
  disk.remove(disk.paths().find((path) => path.endsWith('replication-offset-checkpoint'))!)
  for (const id of [1, 3]) await c.start(id)
  t.equal(c.node(1).partition().highWatermark, 0)
  await c.run(10_000)
  t.equal(keysOn(3), 'a,b,x')
  t.match(c.node(3).logs.environment.setAside.list(), [{ reason: 'refetched' }])
})

t.test('the repair of a compacted log makes a move to another directory copy from the start', async (t) => {
  const { c, write, keysOn } = await compacted()
  for (const key of 'abbc') await write(key, Buffer.of(1), [1, 2, 3])
  const node = c.node(1)
  const restarts: number[] = []
  const future = { truncated: (offset: number) => void restarts.push(offset) }
  Object.assign(node.partition(), { future })
  node.logs.environment.tails.evictIdle(Number.POSITIVE_INFINITY)
  node.disk.open(node.partition().log.segments[0]!.path).write(30, [Buffer.of(9)])
  c.nextErrors.push({ partition: ErrorCode.INVALID_REQUEST })
  await c.read(node, 0)
  await c.run(10_000)
  t.same([keysOn(1), restarts], ['a,b,c', [0]])
})

/** Damages a batch, and lets its replica find that out. */
async function damage(c: Cluster, id: number, offset: number): Promise<void> {
  const node = c.node(id)
  const { log } = node.partition()
  const segment = log.segments.findLast(({ baseOffset }) => baseOffset <= offset)!
  const { start } = [...batches(node.disk.peek(segment.path))].find(({ baseOffset }) => baseOffset === offset)!
  node.logs.environment.tails.evictIdle(Number.POSITIVE_INFINITY)
  node.disk.open(segment.path).write(start + 30, [Buffer.of(9)])
  await c.settled(log.repair.examine(segment))
}

/**
 * Writes w, gone, x, y, z and the tombstone of gone, which only the leader removes. Damage at w or x then includes the offset
 * of the deleted value. Broker 2 stops before the tombstone.
 */
async function deletedOnLeader(segmentBytes?: string) {
  const { c, write, keysOn, stateOn } = await compacted()
  if (segmentBytes) c.setConfig(RESOURCE.TOPIC, 't', 'internal.segment.bytes', segmentBytes)
  for (const key of ['w', 'gone', 'x', 'y', 'z']) await write(key, Buffer.of(1))
  await c.node(2).stop()
  c.fence(2)
  c.change({ isr: [1, 3] })
  await c.run(40_000)
  await write('gone', null)
  for (const key of 'ab') await write(key, Buffer.of(1), [1])
  return { c, write, keysOn, stateOn }
}

t.test('a repair from a replica that has yet to join the ISR brings no deleted key back', async (t) => {
  const { c, keysOn, stateOn } = await deletedOnLeader()
  t.same([keysOn(1), keysOn(3)], ['a,b,w,x,y,z', 'a,b,gone,gone,w,x,y,z'])
  c.controllerResponds = false
  c.change({ isr: [1] })
  await damage(c, 1, 2)
  await c.run(10_000)
  t.same([stateOn(1), c.node(1).partition().log.damage.ranges], ['w,x,y,z,a,b', []])
})

t.test('nor does it if that replica lacks only records that no compaction has touched', async (t) => {
  const { c, write, stateOn } = await deletedOnLeader()
  c.setConfig(RESOURCE.TOPIC, 't', 'min.insync.replicas', '1')
  c.controllerResponds = false
  c.pause(3)
  c.change({ isr: [1] })
  await write('c', Buffer.of(1))
  await c.node(1).stop()
  await c.start(1)
  await damage(c, 1, 2)
  await c.run(10_000)
  t.same([stateOn(1), stateOn(3)], ['w,x,y,z,a,b,c', 'w,x,y,z,a,b'])
})

t.test('a replica that has the tombstone is preferred to one that has missed it', async (t) => {
  const { c, stateOn } = await deletedOnLeader()
  c.controllerResponds = false
  c.change({ isr: [1] })
  c.pause(2)
  await c.start(2)
  await damage(c, 1, 2)
  await c.run(10_000)
  t.same(
    [
      stateOn(1),
      c
        .node(1)
        .partition()
        .log.damage.lastRepairs.map(({ from }) => from),
    ],
    ['w,x,y,z,a,b', [[3]]],
  )
})

t.test('a replica that has missed a tombstone supplies nothing until an operator accepts that', async (t) => {
  const { c, stateOn } = await deletedOnLeader()
  await c.node(3).stop()
  c.fence(3)
  c.change({ isr: [1] })
  c.pause(2)
  await c.start(2)
  await damage(c, 1, 3)
  await c.run(10_000)
  const { log } = c.node(1).partition()
  t.match(log.damage, {
    ranges: [{ start: 3 }],
    obstacle: /from broker 2 although deleted keys may return.*accept-loss/,
  })
  new AcceptedLoss(c.node(1).disk, log.dir).write(log.damage.ranges)
  await c.run(10_000)
  t.same([stateOn(1), log.damage.ranges], ['w,x,y,z,a,b', []])
})

t.test('a log whose cleaner lags takes no gap in place of a tombstone from a replica outside the ISR', async (t) => {
  const { c, write, stateOn } = await compacted()
  for (const key of ['w', 'gone', 'x']) await write(key, Buffer.of(1))
  await write('gone', null)
  for (const key of 'ab') await write(key, Buffer.of(1), [2, 3])
  c.controllerResponds = false
  c.change({ isr: [1] })
  await damage(c, 1, 3)
  await c.run(5000)
  t.same([stateOn(1), c.node(1).partition().log.damage.ranges], ['w,x,a,b', []])
})

t.test('a loss that the reference has accepted keeps the own records only at those offsets', async (t) => {
  const { c, write, stateOn } = await compacted()
  for (const key of ['w', 'x', 'gone']) {
    const records = buildBatch({
      records: [{ timestamp: c.time.wallMs(), key: Buffer.from(key), value: Buffer.of(1) }],
    })
    const entries = [{ topic: 't', topicId: ZERO_UUID, partition: 0, records }]
    void c.leader().replicas.append({ acks: -1, timeoutMs: 1000, origin: 'client', apiVersion: 11, entries })
  }
  await write('y', Buffer.of(1))
  await write('gone', null)
  for (const key of 'ab') await write(key, Buffer.of(1), [2, 3])
  c.controllerResponds = false
  const { log } = c.node(2).partition()
  log.damage.onFound = undefined
  await damage(c, 2, 0)
  await c.settled(acceptLoss(log))
  await damage(c, 1, 4)
  await c.run(5000)
  t.same([stateOn(1), c.node(1).partition().log.damage.lastRepairs[0]?.from], ['w,x,y,a,b', [2]])
})

t.test('without a reference, a log without gaps still takes the ranges that have none elsewhere', async (t) => {
  const { c, write } = await compacted()
  for (const key of ['w', 'x', 'y', 'k', 'z', 'k']) await write(key, Buffer.of(1), [2, 3])
  c.controllerResponds = false
  for (const id of [2, 3]) c.node(id).partition().log.damage.onFound = undefined
  await Promise.all([damage(c, 2, 0), damage(c, 3, 0)])
  await Promise.all([damage(c, 1, 1), damage(c, 1, 3)])
  await c.run(20_000)
  t.match(c.node(1).partition().log.damage, { ranges: [{ start: 3 }], obstacle: /deleted keys may return/ })
})

t.test('logs that were never compacted repair each other range by range', async (t) => {
  const { c, write, keysOn } = await compacted()
  for (const key of 'abcd') await write(key, Buffer.of(1))
  c.controllerResponds = false
  await Promise.all([1, 2, 3].flatMap((id) => [0, 1, 2].filter((at) => at !== id - 1).map((at) => damage(c, id, at))))
  await c.run(10_000)
  t.same([1, 2, 3].map(keysOn), Array(3).fill('a,b,c,d'))
})

t.test('a repair that outlasts a tombstone on the other replica brings no deleted key back', async (t) => {
  const { c, write, stateOn } = await compacted()
  c.setConfig(RESOURCE.TOPIC, 't', 'internal.segment.bytes', '100')
  for (const key of ['gone', 'w', 'x']) await write(key, Buffer.of(1))
  await write('gone', null)
  for (const key of 'ab') await write(key, Buffer.of(1), [1])
  c.controllerResponds = false
  const { repair } = c.node(1).partition().log
  const run = repair.run.bind(repair)
  const stall = Promise.withResolvers<void>()
  repair.run = (source, ranges) => {
    const reference = source.reference!
    const { read } = reference
    reference.read = (offset, end) => (offset < 2 ? read(offset, end) : stall.promise.then(() => read(offset, end)))
    return run(source, ranges)
  }
  await damage(c, 1, 4)
  await c.run(1000)
  for (const key of 'cd') await write(key, Buffer.of(1), [2, 3])
  stall.resolve()
  await c.run(10_000)
  t.same([stateOn(1), c.node(1).partition().log.damage.ranges], ['w,x,a,b,c,d', []])
})

/** Restarts the leader without its list of gaps, so that the gap which the tombstone has left is in doubt. */
async function loseGapList(c: Cluster, ...more: string[]): Promise<void> {
  await c.node(1).stop()
  for (const name of ['segment-gap-checkpoint', ...more])
    for (const path of c.node(1).disk.paths()) if (path.startsWith(`/data/t-0/${name}`)) c.node(1).disk.remove(path)
  await c.start(1)
  await c.run(10_000)
}

t.test('a gap in doubt is not filled from a replica that has missed a tombstone, and is reported', async (t) => {
  const { c, stateOn } = await deletedOnLeader('100')
  await c.node(3).stop()
  c.fence(3)
  c.change({ isr: [1] })
  c.pause(2)
  await c.start(2)
  await loseGapList(c)
  const { ranges, unchecked } = c.node(1).partition().log.damage
  t.same([stateOn(1), ranges], ['w,x,y,z,a,b', []])
  t.has(unchecked.after(0)[0], { start: 1, end: 2 })
})

for (const restarts of [true, false])
  t.test(
    `no gap in doubt counts as compaction in the middle of a whole copy, ${restarts ? 'after' : 'without'} a restart`,
    async (t) => {
      const { c, write, stateOn } = await compacted()
      c.setConfig(RESOURCE.TOPIC, 't', 'internal.segment.bytes', '100')
      // The first segment has the deleted value and ends in a record that stays, so only the tombstone leaves a gap in doubt.
      const first = ['gone', 'w'].map((key) => ({
        timestamp: c.time.wallMs(),
        key: Buffer.from(key),
        value: Buffer.of(1),
      }))
      const entries = [{ topic: 't', topicId: ZERO_UUID, partition: 0, records: buildBatch({ records: first }) }]
      void c.leader().replicas.append({ acks: -1, timeoutMs: 1000, origin: 'client', apiVersion: 11, entries })
      await write('x', Buffer.of(1))
      await write('gone', null)
      for (const key of 'ab') await write(key, Buffer.of(1), [1])
      c.controllerResponds = false
      await c.node(1).stop()
      c.node(1).disk.remove('/data/t-0/segment-gap-checkpoint')
      const stall = Promise.withResolvers<never>()
      await c.start(1)
      const { repair } = c.node(1).partition().log
      const run = repair.run.bind(repair)
      repair.run = (source, ranges) => {
        source.reference!.confirm = () => stall.promise
        return run(source, ranges)
      }
      await c.run(3000)
      t.equal(stateOn(1), 'gone,w,x,a,b', 'the copy has brought the value, and not yet its tombstone')
      for (const id of [2, 3]) {
        await c.node(id).stop()
        c.fence(id)
      }
      c.change({ isr: [1] })
      repair.run = run
      stall.reject(new ProtocolError(ErrorCode.REPLICA_NOT_AVAILABLE))
      if (restarts) await c.node(1).stop()
      if (restarts) await c.start(1)
      await c.run(10_000)
      t.match(c.node(1).partition().log.damage, { reported: [{}], obstacle: /waiting for 2 more/ })
      await c.start(2)
      await c.run(20_000)
      t.same([stateOn(1), c.node(1).partition().log.damage.ranges], ['w,x,a,b', []])
    },
  )

t.test('a segment that is lost with the list of gaps returns from a replica outside the ISR', async (t) => {
  const { c, stateOn } = await deletedOnLeader('100')
  c.controllerResponds = false
  c.change({ isr: [1] })
  await loseGapList(c, '3'.padStart(20, '0'))
  t.same([stateOn(1), c.node(1).partition().log.damage.ranges], ['w,x,y,z,a,b', []])
})

for (const [onProbe, title] of [
  [{ errorCode: ErrorCode.KAFKA_STORAGE_ERROR }, 'fails one request'],
  [{ errorCode: ErrorCode.CORRUPT_MESSAGE, logStartOffset: 6 }, 'is damaged at the last gap'],
] as const)
  t.test(`such a segment also returns if that replica ${title}`, async (t) => {
    const { c, stateOn } = await deletedOnLeader('100')
    c.controllerResponds = false
    c.change({ isr: [1] })
    let [isProbe, probes] = [false, 0]
    c.node(1).onFetch = (request) => {
      isProbe = request.topics[0]!.partitions[0]!.fetchOffset === 5
      return request
    }
    c.node(1).onAnswer = () => (isProbe && probes++ === 0 ? onProbe : {})
    await loseGapList(c, '3'.padStart(20, '0'))
    t.match([probes > 0, stateOn(1)], [true, /x,y,z,a,b/])
  })

t.test('a log that was never compacted takes its lost records from a replica that is far behind', async (t) => {
  const { c, write, keysOn } = await compacted()
  for (const key of 'abc') await write(key, Buffer.of(1))
  for (const id of [2, 3]) await c.node(id).stop()
  c.fence(2)
  c.change({ isr: [1] })
  c.setConfig(RESOURCE.TOPIC, 't', 'min.insync.replicas', '1')
  for (const key of 'def') await write(key, Buffer.of(1))
  c.pause(3)
  await c.start(3)
  await loseGapList(c, ...['1', '4'].map((base) => base.padStart(20, '0')))
  t.equal(keysOn(1), 'a,b,c,d,f')
})

t.test('nor does it take over gaps that lie outside its damage', async (t) => {
  const { c, write, keysOn } = await compacted()
  for (const key of 'akkb') await write(key, Buffer.of(1), [2, 3])
  c.controllerResponds = false
  c.change({ isr: [1] })
  await damage(c, 1, 0)
  await c.run(5000)
  t.same([keysOn(1), keysOn(2)], ['a,b,k,k', 'a,b,k'])
})

t.test(
  'a damaged in-sync replica is not given up for one outside the ISR that has removed the tombstone',
  async (t) => {
    const { c, write, stateOn } = await compacted()
    for (const key of ['w', 'x', 'gone', 'y']) await write(key, Buffer.of(1))
    await write('gone', null)
    for (const key of 'ab') await write(key, Buffer.of(1), [3])
    c.controllerResponds = false
    c.change({ isr: [1, 2] })
    c.pause(2)
    await damage(c, 2, 0)
    await damage(c, 1, 4)
    await c.run(5000)
    t.same([stateOn(1), c.node(1).partition().log.damage.ranges], ['w,x,y,a,b', []])
  },
)

t.test('a compacted log is copied from a whole replica, and not from a damaged one', async (t) => {
  const { c, write, stateOn } = await compacted()
  for (const key of ['w', 'x', 'y', 'gone']) await write(key, Buffer.of(1))
  await write('gone', null)
  for (const key of 'ab') await write(key, Buffer.of(1), [1])
  c.controllerResponds = false
  c.pause(2)
  c.node(2).partition().log.repair.run = () => new Promise(() => {})
  await damage(c, 2, 4)
  await damage(c, 1, 0)
  await c.run(5000)
  t.same([stateOn(1), c.node(1).partition().log.damage.lastRepairs[0]?.from], ['w,x,y,a,b', [3]])
})

t.test(
  'if each compacted log is damaged elsewhere, all keep their damage until an operator accepts a mix',
  async (t) => {
    const { c, write, stateOn } = await compacted()
    for (const key of ['w', 'x', 'y', 'z', 'gone']) await write(key, Buffer.of(1))
    await write('gone', null)
    for (const key of 'ab') await write(key, Buffer.of(1), [1, 2, 3])
    c.controllerResponds = false
    await Promise.all([1, 2, 3].map((id) => damage(c, id, id - 1)))
    await c.run(10_000)
    const logs = [1, 2, 3].map((id) => c.node(id).partition().log)
    for (const { damage } of logs) t.match(damage.obstacle, /deleted keys may return/)
    new AcceptedLoss(c.node(1).disk, logs[0]!.dir).write(logs[0]!.damage.ranges)
    await c.run(20_000)
    t.same([1, 2, 3].map(stateOn), Array(3).fill('w,x,y,z,a,b'))
  },
)

/** Each follower's log starts as given. */
async function withLaterStarts(policy: string, starts: readonly number[]) {
  const { c, write } = await compacted()
  c.setConfig(RESOURCE.TOPIC, 't', 'cleanup.policy', policy)
  c.setConfig(RESOURCE.TOPIC, 't', 'internal.segment.bytes', '100')
  for (const key of ['w', 'x', 'gone', 'y']) await write(key, Buffer.of(1))
  await write('gone', null)
  for (const key of 'ab') await write(key, Buffer.of(1), [1, 2, 3])
  c.controllerResponds = false
  for (const [at, start] of starts.entries())
    c.node(at + 2)
      .partition()
      .log.advanceLogStart(start)
  return { c, log: c.node(1).partition().log }
}

t.test(
  'a log is repaired from replicas whose retention is ahead, and then begins where the first of them does',
  async (t) => {
    const { c, log } = await withLaterStarts('compact,delete', [2, 1])
    await damage(c, 1, 3)
    await c.run(10_000)
    t.same([log.damage.ranges, log.damage.repaired, log.logStartOffset], [[], 1, 1])
  },
)

t.test('it keeps its start if one replica has the whole log', async (t) => {
  const { c, log } = await withLaterStarts('compact,delete', [1, 0])
  await damage(c, 1, 3)
  await c.run(10_000)
  t.same([log.damage.ranges, log.logStartOffset], [[], 0])
})

t.test('it keeps its start if the first record of another replica is damaged, and not expired', async (t) => {
  const { c, log } = await withLaterStarts('compact,delete', [1, 0])
  c.node(3).partition().log.damage.onFound = undefined
  await damage(c, 3, 0)
  await damage(c, 1, 3)
  await c.run(10_000)
  t.same([log.damage.ranges.length, log.logStartOffset], [1, 0])
})

t.test('it keeps its start if the others lag, and do not say where they begin, as in Apache Kafka', async (t) => {
  const { c, log } = await withLaterStarts('compact,delete', [1, 1])
  c.node(1).onAnswer = () => ({ logStartOffset: -1 })
  c.node(1).onFetch = (request) => {
    // The logs of the others end at offset 5.
    const asked = request.topics[0]!.partitions[0]!
    if (asked.fetchOffset > 5) Object.assign(asked, { fetchOffset: 1000 })
    return request
  }
  await damage(c, 1, 3)
  await c.run(10_000)
  t.same([log.damage.ranges.length, log.logStartOffset], [1, 0])
})

t.test('it keeps its start without retention, and a copy that has replaced nothing leaves no trace', async (t) => {
  const { c, log } = await withLaterStarts('compact', [1, 1])
  await damage(c, 1, 3)
  await c.run(10_000)
  t.same([log.damage.ranges.length, log.logStartOffset, log.damage.isHalfCopied], [1, 0, false])
})

/** Broker 1 has removed more values than the others, which have removed a tombstone that it still has. */
async function compactedDifferently() {
  const { c, write, keysOn, stateOn } = await compacted()
  c.setConfig(RESOURCE.TOPIC, 't', 'internal.segment.bytes', '100')
  for (const key of ['w', 'gone', 'x']) await write(key, Buffer.of(1))
  await write('gone', null)
  for (const key of 'ab') await write(key, Buffer.of(1), [2, 3])
  for (const key of 'kyk') await write(key, Buffer.of(1))
  await write('z', Buffer.of(1), [1])
  t.same([keysOn(1), keysOn(2)], ['a,b,gone,k,w,x,y,z', 'a,b,k,k,w,x,y,z'])
  return { c, stateOn: (id: number) => stateOn(id).split(',').sort().join() }
}

async function loseAllGapLists(c: Cluster, lostSegments: Record<number, number> = {}): Promise<void> {
  c.controllerResponds = false
  for (const id of [1, 2, 3]) await c.node(id).stop()
  for (const id of [1, 2, 3]) {
    const { disk } = c.node(id)
    disk.remove('/data/t-0/segment-gap-checkpoint')
    for (const path of disk.paths())
      if (path.startsWith(`/data/t-0/${String(lostSegments[id]).padStart(20, '0')}`)) disk.remove(path)
  }
  for (const id of [1, 2, 3]) await c.start(id)
  await c.run(30_000)
}

const isWhole = (c: Cluster) => [1, 2, 3].map((id) => c.node(id).partition().log.damage.ranges.length === 0)

t.test('replicas that have compacted differently need no operator when all lose their lists of gaps', async (t) => {
  const { c, stateOn } = await compactedDifferently()
  await loseAllGapLists(c)
  t.same([isWhole(c), [1, 2, 3].map(stateOn)], [[true, true, true], Array(3).fill('a,b,k,w,x,y,z')])
})

t.test('one that has also lost a value gets it back', async (t) => {
  const { c, stateOn } = await compactedDifferently()
  await loseAllGapLists(c, { 2: 2 })
  t.same([isWhole(c), [1, 2, 3].map(stateOn)], [[true, true, true], Array(3).fill('a,b,k,w,x,y,z')])
})

t.test('a lost tombstone whose value is still there does not pass for an expired one', async (t) => {
  const { c, write } = await compacted()
  c.setConfig(RESOURCE.TOPIC, 't', 'internal.segment.bytes', '100')
  for (const key of ['w', 'k', 'k']) await write(key, Buffer.of(1), [1, 2, 3])
  for (const key of ['gone', 'x']) await write(key, Buffer.of(1))
  await write('gone', null)
  for (const key of 'ab') await write(key, Buffer.of(1))
  await loseAllGapLists(c, { 1: 5, 2: 4, 3: 4 })
  t.same(isWhole(c), [false, false, false])
})

t.test('a reference that answers the second time in shorter pieces has not changed', async (t) => {
  const { c, write, stateOn } = await compacted()
  for (const key of ['w', 'x', 'k', 'y', 'k', 'z']) await write(key, Buffer.of(1), [1, 2, 3])
  c.controllerResponds = false
  const { log } = c.node(1).partition()
  const run = log.repair.run.bind(log.repair)
  let isConfirming = false
  c.node(1).onFetch = (request) => {
    if (isConfirming) Object.assign(request.topics[0]!.partitions[0]!, { partitionMaxBytes: 1 })
    return request
  }
  log.repair.run = (source, ranges) => {
    const { confirm } = source.reference!
    source.reference!.confirm = () => {
      isConfirming = true
      return confirm().finally(() => (isConfirming = false))
    }
    return run(source, ranges)
  }
  await damage(c, 1, 3)
  await c.run(10_000)
  t.same([stateOn(1), log.damage.ranges], ['w,x,y,k,z', []])
})

t.test('a record whose loss the reference has accepted is taken from a replica that has it', async (t) => {
  const { c, write, keysOn } = await compacted()
  for (const key of ['w', 'x', 'gone']) await write(key, Buffer.of(1))
  await write('gone', null)
  for (const key of 'ab') await write(key, Buffer.of(1), [1, 2, 3])
  c.controllerResponds = false
  const { log } = c.node(2).partition()
  log.damage.onFound = undefined
  await damage(c, 2, 0)
  await c.settled(acceptLoss(log))
  await damage(c, 1, 0)
  await c.run(5000)
  t.same([keysOn(1), c.node(1).partition().log.damage.lastRepairs[0]?.from], ['a,b,w,x', [2, 3]])
})

t.test('a log that is deleted while the others are asked where they begin gets no report', async (t) => {
  const { c, log } = await withLaterStarts('compact,delete', [1, 1])
  c.node(1).onAnswer = () => ({ logStartOffset: -1 })
  for (const id of [2, 3]) c.node(id).receivesMetadata = false
  c.node(1).onFetch = (request) => {
    const isLast = request.topics[0]!.partitions[0]!.fetchOffset === log.highWatermark - 1
    if (isLast && !log.isClosed) c.deleteTopic('t')
    return request
  }
  await damage(c, 1, 3)
  await c.run(ROUNDS_MS)
  t.same([log.isClosed, log.damage.obstacle], [true, undefined])
})
