import t from 'tap'
import { ErrorCode } from '../../../protocol/errors.ts'
import { batches } from '../../../protocol/records/batch.ts'
import { DiskError } from '../../../src/base/disk.ts'
import { type Logger, silentLogger } from '../../../src/base/logger.ts'
import type { Log } from '../../../src/log/log.ts'
import { acceptLoss } from '../../../src/log/operations/repair/accept-loss.ts'
import { AcceptedLoss } from '../../../src/log/state/damage/accepted-loss.ts'
import { RESOURCE } from '../../../src/metadata/image.ts'
import { failOn, holesOf } from '../../log/world.ts'
import { type Cluster, clusterWithTopic, ROUNDS_MS } from '../cluster.ts'
import { batch, World } from '../world.ts'

/** Returns a cluster whose partition has six batches of one record, none of them in memory. */
async function filled(config = {}): Promise<Cluster> {
  const c = await clusterWithTopic({ config })
  for (const value of 'abcdef') void c.append([value])
  await c.run(ROUNDS_MS)
  for (const node of c.nodes) node.logs.environment.tails.evictIdle(Number.POSITIVE_INFINITY)
  return c
}

function zero(c: Cluster, id: number, start: number, end: number): void {
  const { path, sizeBytes } = c.node(id).partition().log.segments[0]!
  c.node(id)
    .disk.open(path)
    .write((start * sizeBytes) / 6, [Buffer.alloc(((end - start) * sizeBytes) / 6)])
}

t.test('replicas whose damage overlaps repair each other, even if the controller refuses the hand-over', async (t) => {
  const c = await filled()
  const whole = c.bytes(1)
  zero(c, 1, 1, 5)
  zero(c, 2, 0, 3)
  zero(c, 3, 3, 6)
  c.nextErrors.push({ partition: ErrorCode.INVALID_REQUEST })
  t.equal((await c.read(c.node(1), 1)).errorCode, ErrorCode.CORRUPT_MESSAGE)
  await c.run(10_000)
  for (const id of [1, 2, 3]) t.same(c.bytes(id), whole)
  t.same(
    c.alterRequests.at(-1)!.topics[0]!.partitions[0]!.newIsrWithEpochs!.map(({ brokerId }) => brokerId),
    [3],
  )
})

t.test('a repair waits for the only replica that has the range', async (t) => {
  const c = await filled()
  for (const id of [1, 2]) zero(c, id, 2, 3)
  await c.node(3).stop()
  await c.read(c.node(1), 0)
  await c.run(ROUNDS_MS)
  t.equal((await c.read(c.node(1), 2)).errorCode, ErrorCode.CORRUPT_MESSAGE)
  t.equal((await c.read(c.node(1), 3)).errorCode, ErrorCode.NONE)
  c.nextErrors.push({ partition: ErrorCode.INVALID_REQUEST })
  await c.start(3)
  await c.run(10_000)
  for (const id of [1, 2]) t.same(c.bytes(id), c.bytes(3))
})

t.test('a record that is given up before any follower has it is not acknowledged', async (t) => {
  const c = await clusterWithTopic()
  for (const id of [2, 3]) await c.node(id).stop()
  const answers = [...'abcdef'].map((value) => c.append([value]))
  await c.run(10)
  const { log } = c.node(1).partition()
  c.node(1).logs.environment.tails.evictIdle(Number.POSITIVE_INFINITY)
  zero(c, 1, 2, 3)
  await c.settled(log.repair.examine(log.segments[0]!).then(() => acceptLoss(log)))
  for (const id of [2, 3]) await c.start(id)
  await c.run(ROUNDS_MS)
  t.strictSame(
    (await Promise.all(answers)).map(({ errorCode }) => errorCode),
    answers.map((_, offset) => (offset === 2 ? ErrorCode.KAFKA_STORAGE_ERROR : ErrorCode.NONE)),
  )
})

/** Holds back the answers of a replica until the returned function is called. */
function holdReads(c: Cluster, id: number): () => void {
  const { log } = c.node(id).partition()
  const read = log.readToSend.bind(log)
  let release = () => {}
  const released = new Promise<void>((resolve) => {
    release = resolve
  })
  log.readToSend = async (options, acceptsRange) => released.then(() => read(options, acceptsRange))
  return release
}

t.test('damage that leaves the log during an attempt does not count as repaired', async (t) => {
  const cases: [change: (log: Log) => unknown, repaired: number][] = [
    [() => {}, 1],
    [(log) => log.advanceLogStart(4), 0],
    [(log) => log.truncate({ kind: 'cut', to: 1 }), 0],
  ]
  for (const [change, repaired] of cases) {
    const c = await filled()
    const { log } = c.node(3).partition()
    const run = log.repair.run.bind(log.repair)
    log.repair.run = (source, ranges) => {
      change(log)
      return run(source, ranges)
    }
    zero(c, 3, 2, 3)
    void log.repair.examine(log.segments[0]!)
    await c.run(100)
    t.same([log.damage.ranges, log.damage.repaired], [[], repaired])
  }
})

const accept = (c: Cluster, start: number, end: number): void =>
  new AcceptedLoss(c.node(1).disk, c.node(1).partition().log.dir).write([{ start, end }])

t.test('a leader gives up only the offsets that the user has accepted, in either profile', async (t) => {
  for (const isDevelopment of [true, false]) {
    const c = await filled({ 'odradek.auto.recover.enable': isDevelopment })
    for (const id of [1, 2, 3]) for (const start of [1, 4]) zero(c, id, start, start + 1)
    const errors = async () => {
      const read = [1, 4].map((offset) => c.read(c.node(1), offset))
      await c.run(10_000)
      return (await Promise.all(read)).map(({ errorCode }) => errorCode)
    }
    t.same(await errors(), [ErrorCode.CORRUPT_MESSAGE, ErrorCode.CORRUPT_MESSAGE])
    accept(c, 1, 2)
    await c.run(10_000)
    t.same(await errors(), [ErrorCode.NONE, ErrorCode.CORRUPT_MESSAGE])
  }
})

t.test('a leader that accepts loss first asks the replica that came back during its attempt', async (t) => {
  const c = await filled()
  const whole = c.bytes(3)
  for (const id of [1, 2]) zero(c, id, 2, 3)
  accept(c, 2, 3)
  c.change({ isr: [1, 2] })
  c.fence(3)
  const release = holdReads(c, 2)
  void c.read(c.node(1), 2)
  await c.run(100)
  c.fence(3, false)
  await c.run(100)
  release()
  await c.run(10_000)
  t.same(c.bytes(1), whole)
})

t.test('a leader that accepts loss first asks for the damage that it found during its attempt', async (t) => {
  const c = await filled()
  for (const id of [1, 2, 3]) zero(c, id, 1, 2)
  accept(c, 0, 6)
  const release = holdReads(c, 2)
  void c.read(c.node(1), 1)
  await c.run(100)
  zero(c, 1, 4, 5)
  void c.read(c.node(1), 4)
  await c.run(100)
  release()
  await c.run(10_000)
  t.same(
    [...batches(c.bytes(1))].map(({ recordCount }) => recordCount),
    [1, 0, 1, 1, 1, 1],
  )
})

t.test('a follower copies a gap of its leader only if no other replica has records there', async (t) => {
  for (const withGap of [[1], [1, 2]]) {
    const c = await filled()
    const whole = c.bytes(1)
    const { path, sizeBytes } = c.node(1).partition().log.segments[0]!
    for (const node of c.nodes) await node.stop()
    const shortened = Buffer.concat([whole.subarray(0, sizeBytes / 3), whole.subarray(sizeBytes / 2)])
    for (const id of withGap) c.node(id).disk.replaceFile(path, shortened)
    c.node(3).disk.removeTree('/data/t-0')
    c.change({ isr: [1, 2] })
    for (const id of [1, 2, 3]) await c.start(id)
    await c.run(10_000)
    t.same(c.bytes(3), c.bytes(2))
    t.equal(c.node(3).replicas.fetchers!.refused, 2 - withGap.length)
  }
})

t.test('a follower whose log ends inside an accepted loss keeps its records and catches up', async (t) => {
  const c = await filled()
  const { path, sizeBytes } = c.node(3).partition().log.segments[0]!
  for (const id of [2, 3]) await c.node(id).stop()
  c.node(3)
    .disk.open(path)
    .truncate(sizeBytes / 2)
  const kept = c.bytes(3)
  zero(c, 1, 1, 5)
  await c.read(c.node(1), 0)
  await acceptLoss(c.node(1).partition().log)
  await c.start(3)
  await c.run(10_000)
  t.equal(c.node(3).partition().log.logEndOffset, 6)
  t.same(c.bytes(3).subarray(0, kept.length), kept)
})

t.test('a follower fetches its last batch again if that has an epoch above the one of its leader', async (t) => {
  const c = await filled()
  const { path, sizeBytes } = c.node(3).partition().log.segments[0]!
  c.kill(3)
  c.node(3)
    .disk.open(path)
    .write((5 * sizeBytes) / 6 + 12, [Buffer.of(1)])
  await c.start(3)
  await c.run(ROUNDS_MS)
  t.same(c.bytes(3), c.bytes(1))
})

t.test('a flipped bit in the list of leader epochs makes no follower truncate', async (t) => {
  const c = await filled()
  for (const leader of [2, 3, 1]) c.change({ leader })
  await c.node(3).stop()
  c.change({ isr: [1, 2] })
  void c.append(['g'])
  await c.run(ROUNDS_MS)
  await c.node(1).stop()
  const file = '/data/t-0/leader-epoch-checkpoint'
  c.node(1).disk.replaceFile(file, c.node(1).disk.readFile(file).toString().replace('\n0 0', '\n1 0'))
  for (const id of [1, 3]) await c.start(id)
  await c.run(10_000)
  t.same(c.node(1).partition().log.epochs.entries, c.node(2).partition().log.epochs.entries)
  t.same([c.bytes(3), c.node(3).logs.environment.setAside.list()], [c.bytes(1), []])
})

t.test('a repair asks its peers for the damaged offsets only', async (t) => {
  const c = await filled()
  const asked = new Set<number>()
  for (const id of [2, 3]) {
    const { log } = c.node(id).partition()
    const read = log.readToSend.bind(log)
    log.readToSend = (options, acceptsRange) => {
      asked.add(options.offset)
      return read(options, acceptsRange)
    }
  }
  zero(c, 1, 2, 4)
  c.nextErrors.push({ partition: ErrorCode.INVALID_REQUEST })
  await c.read(c.node(1), 2)
  await c.run(ROUNDS_MS)
  t.same([[...asked], c.node(1).partition().log.damage.lastRepairs], [[2], [{ start: 2, end: 4, from: [2] }]])
})

t.test('a compacted log is repaired only once the partition has a leader', async (t) => {
  const c = await filled()
  c.setConfig(RESOURCE.TOPIC, 't', 'cleanup.policy', 'compact')
  c.change({ leader: -1 })
  zero(c, 3, 2, 3)
  await c.read(c.node(3), 2)
  await c.run(ROUNDS_MS)
  t.match(c.node(3).partition().log.damage, { obstacle: 'the partition has no leader', ranges: [{ start: 2 }] })
  c.change({ leader: 1 })
  await c.run(ROUNDS_MS)
  t.same(c.bytes(3), c.bytes(1))
})

t.test('a disk error during a repair takes the replica offline, unless the disk is only full', async (t) => {
  for (const [code, state] of Object.entries({ EIO: 'offline', ENOSPC: 'follower' })) {
    const c = await filled()
    const partition = c.node(3).partition()
    partition.log.repair.run = () => Promise.reject(new DiskError(code, `write: ${code}`))
    zero(c, 3, 2, 3)
    await c.read(c.node(3), 2)
    await c.run(100)
    t.equal(partition.state, state)
  }
})

t.test('a replica that may be elected keeps its damaged offsets when it truncates just behind them', async (t) => {
  for (const [isr, end] of [
    [[1, 2, 3], 6],
    [[2, 3], 4],
  ] as const) {
    const c = await filled()
    for (const id of [2, 3]) await c.node(id).stop()
    zero(c, 1, 4, 6)
    void c.append(['g'])
    await c.run(ROUNDS_MS)
    c.node(1).logs.environment.tails.evictIdle(Number.POSITIVE_INFINITY)
    await c.start(2)
    c.change({ leader: 2, isr: [...isr] })
    zero(c, 2, 4, 6)
    await c.run(ROUNDS_MS)
    t.equal(c.node(1).partition().log.logEndOffset, end, 'the new leader cannot send those offsets either')
    c.node(1).kill()
    await c.start(1)
    await c.run(ROUNDS_MS)
    t.equal(c.node(1).partition().log.logEndOffset, end, 'also after a restart')
    await c.start(3)
    await c.run(20_000)
    t.same([c.bytes(1).equals(c.bytes(3)), holesOf(c.node(1).partition().log)], [true, []])
  }
})

t.test('a shutdown ends the reads that wait for a repair, and starts no new one', async (t) => {
  const c = await filled({ 'odradek.auto.recover.enable': true })
  const { log } = c.node(3).partition()
  const read = async (offset: number) => log.read({ offset, upTo: 6, maxBytes: 1, minOneBatch: true })
  const isCorrupt = { code: ErrorCode.CORRUPT_MESSAGE }
  c.pause(3)
  zero(c, 3, 1, 2)
  const waiting = t.rejects(read(1), isCorrupt)
  await c.run(100)
  c.node(3).replicas.shutdown()
  await c.settled(waiting)
  zero(c, 3, 4, 5)
  await c.settled(t.rejects(read(4), isCorrupt))
  t.notOk(log.damage.hasRepairJob)
})

t.test('a repair ends without a report if its topic is deleted while it asks the other replicas', async (t) => {
  const c = await filled()
  const { log } = c.node(1).partition()
  for (const id of [1, 2]) zero(c, id, 2, 3)
  const release = holdReads(c, 3)
  c.node(3).receivesMetadata = false
  void c.read(c.node(1), 2)
  await c.run(100)
  c.deleteTopic('t')
  release()
  await c.run(ROUNDS_MS)
  t.same([log.damage.obstacle, log.damage.hasRepairJob, c.alterRequests], [undefined, false, []])
})

/** Returns a cluster whose stopped broker 1 has lost the segment with offset 1. Leader epoch 2 begins at offset 4. */
async function withoutSegment(): Promise<Cluster> {
  const c = await clusterWithTopic({ topic: { config: { 'internal.segment.bytes': '100' } } })
  for (const value of 'abcd') void c.append([value])
  await c.run(ROUNDS_MS)
  for (const leader of [2, 1]) c.change({ leader })
  void c.append(['e'])
  await c.run(ROUNDS_MS)
  c.controllerResponds = false
  const { path } = c.node(1).partition().log.segments[1]!
  await c.node(1).stop()
  for (const file of c.node(1).disk.paths()) if (file.startsWith(path.replace('.log', ''))) c.node(1).disk.remove(file)
  return c
}

t.test('a gap in doubt in a topic without compaction waits for all replicas, and says so', async (t) => {
  const c = await withoutSegment()
  for (const id of [2, 3]) await c.node(id).stop()
  c.node(1).disk.replaceFile('/data/t-0/segment-gap-checkpoint', 'damaged')
  await c.start(1)
  await c.run(ROUNDS_MS)
  t.match(c.node(1).partition().log.damage, { ranges: [{ mayBeCompacted: true }], obstacle: /waiting for 2 more/ })
  await c.start(3)
  await c.run(10_000)
  t.same(c.bytes(1), c.bytes(3))
})

t.test('a wrong list of leader epochs is corrected before records are given up for lack of a copy', async (t) => {
  const c = await withoutSegment()
  c.node(1).disk.replaceFile('/data/t-0/leader-epoch-checkpoint', '0\n3\n0 0\n1 1\n2 4\n')
  new AcceptedLoss(c.node(1).disk, '/data/t-0').write([{ start: 1, end: 2 }])
  await c.start(1)
  await c.run(10_000)
  t.same(c.bytes(1), c.bytes(3))
})

/** Starts the only replica of three segments after `change`. It has yet to get its metadata. */
async function alone(change: (w: World, log: Log) => void, config: Record<string, string> = {}) {
  const spec = { config: { 'internal.segment.bytes': '100', ...config } }
  const before = await World.start()
  before.createTopic('t', spec)
  for (const value of 'abc') await before.produce(batch([value]))
  const { log } = before.partition('t')
  await before.logs.shutdown(1n)
  change(before, log)
  const lines: string[] = []
  const note = (level: string) => (message: string) => void lines.push(`${level}: ${message}`)
  const logger: Logger = { ...silentLogger, info: note('info'), warn: note('warn'), error: note('error') }
  const w = await World.start({ disk: before.disk, logger })
  return { w, lines, open: () => void w.createTopic('t', spec) }
}

const removeSegment = (index: number) => (w: World, log: Log) => {
  for (const file of w.disk.paths())
    if (file.startsWith(log.segments[index]!.path.replace('.log', ''))) w.disk.remove(file)
}

function leaveGapInDoubt(w: World, log: Log): void {
  removeSegment(1)(w, log)
  w.disk.replaceFile(`${log.dir}/segment-gap-checkpoint`, 'damaged')
}

t.test('the only replica warns of a gap that it cannot check, unless the topic is compacted', async (t) => {
  for (const [policy, level] of Object.entries({ delete: 'warn', compact: 'info' })) {
    const { lines, open } = await alone(leaveGapInDoubt, { 'cleanup.policy': policy })
    open()
    t.match(lines.join('\n'), `${level}: no replica can check the unlisted gaps`)
  }
})

t.test('a disk error while it lists that gap takes the replica offline, and not the broker', async (t) => {
  const { w, open } = await alone(leaveGapInDoubt)
  failOn(w.disk, 'write', /gap-checkpoint/, 'EIO')
  open()
  t.equal((await w.fetchOne()).errorCode, ErrorCode.KAFKA_STORAGE_ERROR)
})

t.test('an accepted loss of other offsets is dropped, and gives up nothing', async (t) => {
  const { w, lines, open } = await alone(removeSegment(1))
  new AcceptedLoss(w.disk, '/data/t-0').write([{ start: 2, end: 3 }])
  open()
  await w.time.run(1000)
  t.same([new AcceptedLoss(w.disk, '/data/t-0').exists, holesOf(w.partition('t').log)], [false, [{ from: 1, to: 2 }]])
  t.notMatch(lines.join(), 'gave up')
})

const TIERED = { 'remote.storage.enable': 'true' }

t.test('oldest segments that were removed after their upload are not downloaded again', async (t) => {
  const { w, lines, open } = await alone(removeSegment(0), TIERED)
  open()
  const { log } = w.partition('t')
  t.capture(log.tiering, 'refresh')
  t.capture(log.tiering, 'uploadedEnd', () => 2)
  const reads = t.capture(log.tiering, 'read')
  await w.time.run(1000)
  t.same([holesOf(log), reads(), lines.filter((line) => !line.startsWith('info'))], [[{ from: 0, to: 1 }], [], []])
})

t.test('no loss is reported of a topic that is deleted while the store is asked', async (t) => {
  const { w, lines, open } = await alone(removeSegment(1), TIERED)
  open()
  const { repair, tiering } = w.partition('t').log
  t.capture(tiering, 'refresh')
  const run = repair.run.bind(repair)
  repair.run = (source, ranges) => run(source, ranges).finally(() => w.apply(w.deleteRecord('t')))
  await w.time.run(1000)
  t.same([w.image.topics.byName.size, lines.filter((line) => line.startsWith('error'))], [0, []])
})
