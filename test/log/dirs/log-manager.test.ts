import { resolve } from 'node:path'
import t from 'tap'
import { decodeOffsetCheckpoint, encodeOffsetCheckpoint } from '../../../protocol/checkpoint/offset-checkpoint.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import { NodeMemory } from '../../../src/base/budgets/node-memory.ts'
import { defaultsOf } from '../../../src/base/config.ts'
import { DiskError } from '../../../src/base/disk.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import { LogManager, type LogManagerOptions } from '../../../src/log/dirs/log-manager.ts'
import { segmentFile } from '../../../src/log/file-names.ts'
import type { Log } from '../../../src/log/log.ts'
import { type LogConfig, logConfig } from '../../../src/log/log-config.ts'
import { Volume } from '../../../src/log/shared/space/volume.ts'
import { Volumes } from '../../../src/log/shared/space/volumes.ts'
import { ManualTime } from '../../../src/testing/manual-time.ts'
import { MemoryDisk } from '../../../src/testing/memory-disk.ts'
import { SeededRandom } from '../../../src/testing/seeded-random.ts'
import { batch, batchOf, configWith, cutAtOnce, failOn, flipBit, NOW_MS, TOPIC_ID } from '../world.ts'

class World {
  readonly time = new ManualTime(NOW_MS)
  readonly disk = new MemoryDisk()
  readonly random = new SeededRandom(7)

  open(options: Partial<LogManagerOptions> & { keys?: Partial<LogConfig> } = {}): Promise<LogManager> {
    return LogManager.start(this.options(options))
  }

  options({ keys, ...rest }: Partial<LogManagerOptions> & { keys?: Partial<LogConfig> } = {}): LogManagerOptions {
    return {
      system: { clock: this.time, timers: this.time, random: this.random, disk: this.disk },
      dirs: ['/a'],
      config: { ...defaultsOf(logConfig), ...keys },
      logger: silentLogger,
      identity: { nodeId: 1 },
      ...rest,
    }
  }

  makeEmptyLog(dir: string): void {
    this.disk.makeDir(dir)
    this.disk.replaceFile(`${dir}/${'0'.repeat(20)}.log`, '')
  }

  names(dir: string): string[] {
    return this.disk
      .list(dir)
      .map(({ name }) => name)
      .sort()
  }

  /** Returns the text of an offset checkpoint without its checksum. */
  checkpoint(file: string): string {
    return encodeOffsetCheckpoint(decodeOffsetCheckpoint(this.text(file)))
  }

  text(file: string): string {
    return this.disk.readFile(file).toString()
  }
}

function create(manager: LogManager, topic: string, partition = 0, dirId?: string): Log {
  return manager.getOrCreate(topic, partition, TOPIC_ID, configWith(), dirId)
}

function append(log: Log, count = 1): void {
  log.appendAsLeader(batch({ count }), { leaderEpoch: 0, origin: 'client', nowMs: NOW_MS })
  log.write()
}

t.test('a new log directory gets a meta.properties file, whose ids stay the same after a restart', async (t) => {
  const w = new World()
  const manager = await w.open()
  t.match(w.text('/a/meta.properties'), /^#\n#.*\ncluster\.id=.{22}\ndirectory\.id=.{22}\nnode\.id=1\nversion=1\n$/)
  const { clusterId } = manager
  const [dir] = manager.dirs
  await manager.shutdown()
  const again = await w.open()
  t.equal(again.clusterId, clusterId)
  t.equal(again.dirs[0]?.id, dir?.id)
})

t.test(
  'log directories are rejected if they belong to another node or cluster, or if two of them have the same directory id',
  async (t) => {
    const w = new World()
    await (await w.open({ dirs: ['/a', '/b'] })).shutdown()
    await t.rejects(w.open({ identity: { nodeId: 2 } }), { name: 'LogDirError', message: /node 1, not to 2/ })
    await t.rejects(w.open({ identity: { nodeId: 1, clusterId: 'other' } }), { message: /belongs to cluster/ })
    w.disk.replaceFile('/b/meta.properties', w.text('/a/meta.properties'))
    await t.rejects(w.open({ dirs: ['/a', '/b'] }), { message: /two log directories/ })
    w.disk.replaceFile(
      '/b/meta.properties',
      w.text('/a/meta.properties').replace(/cluster.id=.*/, 'cluster.id=another'),
    )
    await t.rejects(w.open({ dirs: ['/a', '/b'] }), { message: /belongs to cluster/ })
  },
)

t.test('a log directory opens under another spelling of its cluster id, and keeps the stored spelling', async (t) => {
  const w = new World()
  const open = (end: string) => w.open({ identity: { nodeId: 1, clusterId: `MkU3OEVBNTcwNTJENDM2Q${end}` } })
  await (await open('g')).shutdown()
  await t.rejects(open('w'), { message: /belongs to cluster/ })
  t.equal((await open('k')).clusterId, 'MkU3OEVBNTcwNTJENDM2Qg')
})

t.test('at startup the logs of all directories are loaded concurrently, and the progress is reported', async (t) => {
  const w = new World()
  const dirs = ['/a', '/b']
  const first = await w.open({ dirs })
  for (let i = 0; i < 10; i++) append(create(first, `t${i}`), i + 1)
  first.abandon()
  w.disk.crash('written')
  const said: [string, unknown][] = []
  const logger = { ...silentLogger, info: (message: string, fields: unknown) => void said.push([message, fields]) }
  // Slow each disk read down to 500 ms, and count how many run at once.
  let running = 0
  let most = 0
  const open = w.disk.open.bind(w.disk)
  w.disk.open = (path, options) => {
    const file = open(path, options)
    const read = file.readAsync.bind(file)
    file.readAsync = async (position, into) => {
      most = Math.max(most, ++running)
      await new Promise<void>((resolve) => w.time.after(500, resolve))
      running--
      return read(position, into)
    }
    return file
  }
  const starting = LogManager.start({ ...w.options({ dirs }), logger })
  await w.time.run(10_000)
  const logs = await starting
  for (let i = 0; i < 10; i++) t.equal(logs.get(`t${i}`, 0)?.logEndOffset, i + 1)
  t.equal(most, 4, 'two logs in each directory')
  t.match(said[0], ['still loading logs', { of: 10 }])
})

t.test('a log directory that is in use is locked', async (t) => {
  const w = new World()
  const manager = await w.open()
  await t.rejects(w.open(), { code: 'ELOCKED' })
  await manager.shutdown()
  ;(await w.open()).abandon()
  await w.open()
})

t.test(
  'a clean shutdown writes the checkpoints and the clean shutdown file, and the next start reads them',
  async (t) => {
    const w = new World()
    const manager = await w.open()
    const log = create(manager, 't')
    append(log, 3)
    log.highWatermark = 3
    log.advanceLogStart(2)
    create(manager, 'u', 4)
    await manager.shutdown(42n)
    t.equal(w.checkpoint('/a/recovery-point-offset-checkpoint'), '0\n2\nt 0 3\nu 4 0\n')
    t.equal(w.checkpoint('/a/log-start-offset-checkpoint'), `0\n2\nt 0 2\n${TOPIC_ID}:t 0 0\n`)
    t.equal(w.checkpoint('/a/replication-offset-checkpoint'), '0\n2\nt 0 3\nu 4 0\n')
    t.equal(w.text('/a/.kafka_cleanshutdown'), '{"version":0,"brokerEpoch":42}')
    t.notOk(w.names('/a').includes('.lock'))

    const again = await w.open()
    t.notOk(w.names('/a').includes('.kafka_cleanshutdown'))
    t.equal(again.lastBrokerEpoch, 42n)
    t.match(again.get('t', 0), {
      logStartOffset: 2,
      logEndOffset: 3,
      highWatermark: 3,
      recoveryPoint: 3,
      topicId: TOPIC_ID,
    })
    t.equal([...again.all()].length, 2)
  },
)

t.test('a clean shutdown syncs each file once, and does not sync the log directory once per partition', async (t) => {
  const w = new World()
  const manager = await w.open()
  const count = 50
  for (let i = 0; i < count; i++) append(create(manager, 't', i))
  await w.time.settle()
  const syncs = { files: 0, partitionDirs: 0, logDirs: 0 }
  w.disk.hook = ({ kind, path }) => {
    if (kind === 'sync') syncs.files++
    if (kind === 'syncDir') syncs[path === '/a' ? 'logDirs' : 'partitionDirs']++
    return undefined
  }
  t.equal(manager.flushed, undefined)
  await manager.shutdown()
  t.equal(manager.flushed, count, 'progress')
  // Only the segment file is synced for each of these tiny partitions. Four more
  // files are synced for the log directory as a whole: its checkpoint files and the clean shutdown file.
  t.strictSame(syncs, { files: count + 4, partitionDirs: 0, logDirs: 4 })

  w.disk.hook = undefined
  const again = await w.open()
  for (const log of again.all()) log.assignEpoch(1, log.logEndOffset)
  const changed: string[] = []
  w.disk.hook = ({ kind, path }) => {
    if (path.startsWith('/a/t-')) changed.push(`${kind} ${path}`)
    return undefined
  }
  await again.shutdown()
  t.strictSame(changed, [], 'a restart without appends writes nothing for a partition, even with a new epoch')
})

t.test('startup removes the clean shutdown file, and a later power failure does not bring the file back', async (t) => {
  const w = new World()
  await (await w.open()).shutdown(42n)
  t.equal((await w.open()).lastBrokerEpoch, 42n)
  await w.time.settle()
  w.disk.crash('synced')
  t.equal((await w.open()).lastBrokerEpoch, undefined)
})

t.test(
  'after the broker process is killed, a log gets its high watermark and recovery point from the periodic checkpoints',
  async (t) => {
    const w = new World()
    const manager = await w.open()
    const log = create(manager, 't')
    append(log, 5)
    log.highWatermark = 5
    await log.flush()
    w.time.advance(60_000)
    await w.time.settle()
    t.equal(w.checkpoint('/a/replication-offset-checkpoint'), '0\n1\nt 0 5\n')
    // The recovery point is 4, although the log ends at 5. The active segment's indexes are not flushed yet, so the
    // recovery point is kept lower to force recovery of that segment after a crash.
    t.equal(w.checkpoint('/a/recovery-point-offset-checkpoint'), '0\n1\nt 0 4\n')
    w.disk.crash('written')
    const again = await w.open()
    t.match(again.get('t', 0), { logEndOffset: 5, highWatermark: 5, recoveryPoint: 4 })
    t.equal(again.lastBrokerEpoch, undefined)
  },
)

t.test('a recovery point lowered by truncation is checkpointed at once', async (t) => {
  const w = new World()
  const manager = await w.open()
  const log = create(manager, 't')
  for (let i = 0; i < 5; i++) append(log)
  await log.flush()
  await manager.checkpoints.write('recoveryPoint')
  t.equal(w.checkpoint('/a/recovery-point-offset-checkpoint'), '0\n1\nt 0 4\n')
  cutAtOnce(log, 2)
  await w.time.settle()
  t.equal(w.checkpoint('/a/recovery-point-offset-checkpoint'), '0\n1\nt 0 1\n')
})

t.test(
  'if records were lost from the middle of a log, every start reports an unclean shutdown until the log is truncated at the gap',
  async (t) => {
    const w = new World()
    const first = await w.open()
    const log = create(first, 't')
    for (let i = 0; i < 4; i++) {
      append(log)
      if (i % 2 === 1) log.roll()
    }
    await log.flush()
    first.abandon()
    w.disk.open('/a/t-0/00000000000000000000.log').truncate(log.segments[0]!.sizeBytes / 2)
    for (let i = 0; i < 2; i++) {
      const manager = await w.open()
      t.match(manager.get('t', 0), { repair: { holeOffset: 1 }, logEndOffset: 4 })
      t.equal(manager.lastBrokerEpoch, undefined)
      await manager.get('t', 0)!.flush()
      await manager.shutdown(7n)
    }
    const last = await w.open()
    cutAtOnce(last.get('t', 0)!, 1)
    await last.shutdown()
    t.match((await w.open()).get('t', 0), { repair: { holeOffset: undefined }, logEndOffset: 1, recoveryPoint: 1 })
  },
)

t.test(
  'if a partition directory or its last segment file disappears while the broker is stopped, the restarted broker treats the shutdown as unclean',
  async (t) => {
    for (const lost of ['/a/other', '/a/t-0/00000000000000000001.log', '/a/t-0']) {
      const w = new World()
      const manager = await w.open()
      const log = create(manager, 't')
      append(log)
      log.roll()
      append(log)
      await manager.shutdown(7n)
      w.disk.removeTree(lost)
      t.equal((await w.open()).lastBrokerEpoch, lost === '/a/other' ? 7n : undefined, lost)
    }
  },
)

t.test(
  'a log truncation lowers the recovery point checkpoint and the cleaner checkpoint on disk before the next segment is rolled',
  async (t) => {
    const w = new World()
    const manager = await w.open()
    const config = configWith({ 'cleanup.policy': ['compact'], 'min.cleanable.dirty.ratio': 0 })
    const log = manager.getOrCreate('t', 0, TOPIC_ID, config)
    append(log, 20)
    log.highWatermark = 20
    log.roll()
    await w.time.run(60_000)
    t.match(log, { compactedTo: 20, recoveryPoint: 20 })
    cutAtOnce(log, 0)
    append(log, 5)
    const beforeRoll = w.disk.copy()
    log.roll()
    append(log, 25)
    for (const disk of [beforeRoll, w.disk.copy()]) {
      const recovered = await w.open({ system: { ...w.options().system, disk } })
      t.equal(recovered.get('t', 0)?.compactedTo, 0)
    }
    t.equal(w.checkpoint('/a/recovery-point-offset-checkpoint'), '0\n1\nt 0 0\n')
  },
)

t.test('a kill at any step of a truncation or a reassignment does not look like a loss', async (t) => {
  const reassign = (_: Log, manager: LogManager) => manager.delete('t', 0, 'moved')
  const cuts = [
    (log: Log) => cutAtOnce(log, 5),
    (log: Log) => cutAtOnce(log, 7),
    (log: Log) => cutAtOnce(log, 20),
    (log: Log) => cutAtOnce(log, 22, 'unconfirmed'),
    (log: Log) => cutAtOnce(log, 5, 'unconfirmed'),
    (log: Log) => cutAtOnce(log, 0, 'refetched'),
    (log: Log) => log.truncateFullyAndStartAt(100),
    reassign,
  ]
  for (const cut of cuts) {
    const w = new World()
    const manager = await w.open()
    const log = create(manager, 't')
    for (const baseOffset of [0, 5, 10, 20]) {
      log.appendAsFollower(batch({ count: 5, baseOffset, leaderEpoch: 0 }), { leaderEpoch: 0 })
      log.roll()
    }
    log.highWatermark = 25
    await w.time.run(120_000)
    t.equal(w.checkpoint('/a/recovery-point-offset-checkpoint'), '0\n1\nt 0 25\n')
    const disks: MemoryDisk[] = []
    w.disk.hook = () => void disks.push(w.disk.copy())
    cut(log, manager)
    w.disk.hook = undefined
    const starts = []
    for (const disk of [...disks, w.disk.copy()]) starts.push(await w.open({ system: { ...w.options().system, disk } }))
    t.notOk(
      starts.some((manager) => manager.get('t', 0)?.wasIncomplete ?? cut !== reassign),
      String(cut),
    )
  }
})

t.test('a kill while a log starts anew does not look like a loss, though its stored start is outdated', async (t) => {
  for (const isTiered of [false, true]) {
    for (const offset of [13, 100]) {
      const w = new World()
      const manager = await w.open()
      const log = manager.getOrCreate('t', 0, TOPIC_ID, configWith({ 'remote.storage.enable': isTiered }))
      log.truncateFullyAndStartAt(4)
      await manager.checkpoints.write('logStart')
      for (let segment = 0; segment < 2; segment++) {
        append(log, 10)
        log.roll()
      }
      await log.flush()
      await manager.checkpoints.write('recoveryPoint')
      log.highWatermark = 24
      if (isTiered) log.tiering.offloadBelow(14)
      else log.removeOldest(1)
      log.advanceLogStart(14)
      const disks: MemoryDisk[] = []
      w.disk.hook = () => void disks.push(w.disk.copy())
      log.truncateFullyAndStartAt(offset)
      w.disk.hook = undefined
      const logs = []
      for (const disk of disks) logs.push((await w.open({ system: { ...w.options().system, disk } })).get('t', 0)!)
      t.same(new Set(logs.map((log) => log.wasIncomplete)), new Set([false]), `at ${offset}, tiered: ${isTiered}`)
    }
  }
})

t.test('a replica that has moved is set aside without syncs, and without its deleted segments', async (t) => {
  const w = new World()
  const manager = await w.open()
  const log = create(manager, 't')
  for (let segment = 0; segment < 3; segment++) {
    append(log, 5)
    log.roll()
  }
  log.advanceLogStart(7)
  await w.time.run(1000)
  const kinds = new Set<string>()
  w.disk.hook = ({ kind, path }) => void (path.includes('set-aside') && kinds.add(kind))
  manager.delete('t', 0, 'moved')
  await w.time.settle()
  t.notMatch([...kinds].join(), /sync/i)
  const { setAside } = manager.environment
  t.match(setAside.list(), [{ start: 7, end: 15, reason: 'reassigned' }])
  await w.time.run(120_000)
  t.same(
    setAside.list().map(({ dir }) => w.names(dir).map((name) => Number.parseInt(name, 10))),
    [[5, 10]],
  )
})

t.test('a moved replica whose directory is in use is not set aside after its topic is deleted', async (t) => {
  const w = new World()
  const manager = await w.open()
  append(create(manager, 't'))
  w.disk.hook = ({ kind }) => (kind === 'rename' ? new DiskError('EBUSY', 'in use') : undefined)
  manager.delete('t', 0, 'moved')
  manager.removePrecautions((topic) => topic === 't')
  w.disk.hook = undefined
  await w.time.run(120_000)
  t.same(manager.environment.setAside.list(), [])
  t.notMatch(w.names('/a').join(), /\bt-0/)
})

t.test('truncations of many logs share their writes of the recovery points, and block for none', async (t) => {
  const w = new World()
  const manager = await w.open()
  const logs = [...'abcdefgh'].map((topic) => create(manager, topic))
  for (const log of logs) {
    append(log, 5)
    log.roll()
  }
  await w.time.run(120_000)
  const writes = t.capture(w.disk, 'replaceFile', w.disk.replaceFile)
  const renames = t.capture(w.disk, 'rename', w.disk.rename)
  await Promise.all(logs.map((log) => log.truncate({ kind: 'cut', to: 0 })))
  t.equal(writes.calls.filter(({ args: [file] }) => file.includes('recovery-point')).length, 0)
  t.ok([1, 2].includes(renames.calls.filter(({ args: [file] }) => file.includes('recovery-point')).length))
})

t.test('a checkpointed log start survives a crash', async (t) => {
  const w = new World()
  const manager = await w.open()
  const log = create(manager, 't')
  append(log, 5)
  log.advanceLogStart(3)
  w.time.advance(60_000)
  await w.time.settle()
  w.disk.crash('written')
  t.equal((await w.open()).get('t', 0)?.logStartOffset, 3)
})

t.test('unchanged checkpoints are not written again', async (t) => {
  const w = new World()
  create(await w.open(), 't')
  w.time.advance(60_000)
  await w.time.settle()
  const seen: string[] = []
  w.disk.hook = ({ path, kind }) => {
    seen.push(`${kind} ${path}`)
    return undefined
  }
  w.time.advance(120_000)
  await w.time.settle()
  t.same(seen, [])
})

t.test('an empty or invalid checkpoint is ignored', async (t) => {
  const w = new World()
  const manager = await w.open()
  append(create(manager, 't'), 2)
  await manager.shutdown()
  w.disk.remove('/a/.kafka_cleanshutdown')
  w.disk.replaceFile('/a/recovery-point-offset-checkpoint', '')
  w.disk.replaceFile('/a/replication-offset-checkpoint', 'nonsense')
  t.match((await w.open()).get('t', 0), { logEndOffset: 2, highWatermark: 0 })
})

t.test(
  'a log directory may contain special subdirectories such as __cluster_metadata-0, but any other subdirectory that is not a partition log is rejected',
  async (t) => {
    const w = new World()
    await (await w.open()).shutdown()
    for (const name of [
      '__cluster_metadata-0',
      'remote-log-index-cache',
      'x-1.0123456789abcdef0123456789abcdef-stray',
    ]) {
      w.disk.makeDir(`/a/${name}`)
    }
    const manager = await w.open()
    t.equal([...manager.all()].length, 0)
    await manager.shutdown()
    w.disk.makeDir('/a/nonsense')
    await t.rejects(w.open(), { name: 'LogDirError', message: /nonsense/ })
  },
)

t.test('the directory of a deleted partition is renamed, and removed later', async (t) => {
  const w = new World()
  const manager = await w.open()
  append(create(manager, 't'))
  manager.delete('t', 0)
  t.equal(manager.get('t', 0), undefined)
  const gone = () => w.names('/a').filter((name) => /^t-0\.[0-9a-f]{32}-delete$/.test(name))
  t.equal(gone().length, 1)
  const anew = create(manager, 't')
  t.equal(anew.logEndOffset, 0)
  w.time.advance(59_999)
  t.equal(gone().length, 1)
  w.time.advance(1)
  t.equal(gone().length, 0)
  t.ok(w.names('/a').includes('t-0'))
})

t.test(
  'when the directories of many deleted partitions are removed, the event loop runs between the removals',
  async (t) => {
    const w = new World()
    const manager = await w.open()
    for (let i = 0; i < 50; i++) create(manager, 't', i)
    for (let i = 0; i < 50; i++) manager.delete('t', i)
    let removed = 0
    // The clock is patched so that removing a directory appears to take 3 ms.
    const { time } = w
    const monotonicMs = time.monotonicMs.bind(time)
    time.monotonicMs = () => monotonicMs() + 3 * removed
    const removeTree = w.disk.removeTree.bind(w.disk)
    w.disk.removeTree = (dir) => {
      removed++
      if (removed === 1) time.soon(() => t.ok(removed <= 2))
      return removeTree(dir)
    }
    time.advance(60_000)
    await time.run(1000)
    t.equal(removed, 50)
    t.notOk(w.names('/a').some((name) => name.endsWith('-delete')))
  },
)

t.test('after a crash, a recreated topic does not inherit the checkpointed offsets of the deleted topic', async (t) => {
  const w = new World()
  const manager = await w.open()
  const config = configWith({ 'cleanup.policy': ['compact'], 'min.cleanable.dirty.ratio': 0 })
  const old = manager.getOrCreate('t', 0, TOPIC_ID, config)
  append(old, 20)
  old.highWatermark = 20
  old.advanceLogStart(10)
  old.roll()
  await w.time.run(60_000)
  t.equal(old.compactedTo, 20)
  manager.delete('t', 0)
  append(manager.getOrCreate('t', 0, TOPIC_ID, config), 30)
  manager.abandon()
  w.disk.crash('written')
  t.match((await w.open()).get('t', 0), { logStartOffset: 0, compactedTo: undefined, logEndOffset: 30 })
})

t.test('nor does it inherit that the deleted topic once was compacted', async (t) => {
  const w = new World()
  const manager = await w.open()
  create(manager, 't').noteOnceCompacted()
  await w.time.run(100)
  manager.delete('t', 0)
  append(create(manager, 't'), 30)
  manager.abandon()
  w.disk.crash('written')
  t.equal((await w.open()).get('t', 0)?.mayHaveGaps, false)
})

for (const how of ['its topic is created again', 'it is cut below its high watermark'])
  t.test(`a crash does not make a log's new records count as committed after ${how}`, async (t) => {
    const w = new World()
    const manager = await w.open()
    const old = create(manager, 't')
    append(old, 20)
    old.highWatermark = 20
    await manager.checkpoints.write('highWatermark')
    if (how === 'its topic is created again') manager.delete('t', 0)
    else {
      cutAtOnce(old, 0)
      await w.time.settle()
    }
    append(create(manager, 't'), 30)
    manager.abandon()
    w.disk.crash('written')
    const { highWatermark, logEndOffset } = (await w.open()).get('t', 0)!
    t.same([highWatermark, logEndOffset], [0, 30])
  })

t.test(
  'when the directory of a partition is renamed for deletion, a long topic name is shortened in the new name',
  async (t) => {
    const w = new World()
    const manager = await w.open()
    const topic = 'x'.repeat(249)
    create(manager, topic)
    manager.delete(topic, 0)
    const [name] = w.names('/a').filter((entry) => entry.endsWith('-delete'))
    t.equal(name?.length, 255)
  },
)

t.test('directories marked for deletion are removed after a start', async (t) => {
  const w = new World()
  await (await w.open()).shutdown()
  const name = '/a/t-0.0123456789abcdef0123456789abcdef-delete'
  w.disk.makeDir(name)
  await w.open()
  t.ok(w.disk.exists(name))
  w.time.advance(60_000)
  t.notOk(w.disk.exists(name))
})

t.test('the directories of logs that are not assigned to this broker get the suffix -stray', async (t) => {
  const w = new World()
  const manager = await w.open()
  create(manager, 'known')
  create(manager, 'unknown')
  manager.found.retainOnly((log) => log.topic === 'known')
  t.same(
    [...manager.all()].map(({ topic }) => topic),
    ['known'],
  )
  t.ok(w.names('/a').some((name) => /^unknown-0\.[0-9a-f]{32}-stray$/.test(name)))
})

t.test('getOrCreate() throws if the log already exists with a different topic id', async (t) => {
  const w = new World()
  const manager = await w.open()
  create(manager, 't')
  t.throws(() => manager.getOrCreate('t', 0, 'topic0000000000000002A', configWith()), { code: 103 })
})

t.test(
  'a new log goes to the preferred directory or to the directory with the fewest logs, never to a cordoned directory',
  async (t) => {
    const w = new World()
    const manager = await w.open({ dirs: ['/a', '/b', '/c'], keys: { 'cordoned.log.dirs': ['/c'] } })
    for (let i = 0; i < 4; i++) create(manager, 't', i)
    t.same(
      [0, 1, 2, 3].map((i) => manager.get('t', i)?.dir),
      ['/a/t-0', '/b/t-1', '/a/t-2', '/b/t-3'].map((dir) => resolve(dir)),
    )
    const b = manager.dirs[1]!
    t.equal(create(manager, 'u', 0, b.id).dir, resolve('/b/u-0'))
    t.equal(manager.dirOf(manager.get('u', 0)!)?.id, b.id)
  },
)

t.test('a partition that has a log in two log directories is rejected', async (t) => {
  const w = new World()
  await (await w.open({ dirs: ['/a', '/b'] })).shutdown()
  for (const dir of ['/a/t-0', '/b/t-0']) w.makeEmptyLog(dir)
  await t.rejects(w.open({ dirs: ['/a', '/b'] }), { message: /two logs: .*a.t-0 and .*b.t-0/ })
})

t.test('a failed log directory goes offline with its logs, while the second log directory stays online', async (t) => {
  const w = new World()
  const manager = await w.open({ dirs: ['/a', '/b'] })
  const [one, two, three] = [0, 1, 2].map((i) => create(manager, 't', i))
  const failed: string[] = []
  manager.onDirFailure((dir) => failed.push(dir))
  append(one!)
  w.disk.hook = ({ path, kind }) =>
    path.startsWith('/a/t-0') && kind === 'write' ? new DiskError('EIO', 'broken') : undefined
  t.throws(() => append(one!), { name: 'DiskError', code: 'EIO' })
  w.disk.hook = undefined
  t.same(failed, [resolve('/a')])
  t.throws(() => append(one!), { code: 56 })
  t.throws(() => append(three!), { code: 56 })
  t.throws(() => manager.getOrCreate('t', 0, TOPIC_ID, configWith()), { code: 'EIO' })
  append(two!)
  t.equal(create(manager, 'new').dir, resolve('/b/new-0'))
  t.same(
    manager.dirs.map(({ isOnline }) => isOnline),
    [false, true],
  )
  await manager.shutdown()
  t.notOk(w.names('/a').includes('.kafka_cleanshutdown'), 'no clean shutdown marker')
  t.ok(w.names('/b').includes('.kafka_cleanshutdown'))
  t.equal((await w.open({ dirs: ['/a', '/b'] })).get('t', 0)?.logEndOffset, 1, 'no acknowledged record is lost')
})

t.test('if the failure of a log directory is reported twice, the failure listeners are called only once', async (t) => {
  const w = new World()
  const manager = await w.open()
  const log = create(manager, 't')
  const failed: string[] = []
  manager.onDirFailure((dir) => failed.push(dir))
  manager.failDir(log.dir, new DiskError('EIO', 'broken'))
  manager.failDir(log.dir, new DiskError('EIO', 'broken'))
  t.same(failed, [resolve('/a')])
  t.ok(log.failure)
})

t.test(
  'a log directory that fails while its logs are loaded goes offline, and the start fails if no other log directory is online',
  async (t) => {
    const w = new World()
    const first = await w.open({ dirs: ['/a', '/b'] })
    append(create(first, 't', 0))
    append(create(first, 't', 1))
    await first.shutdown()
    w.disk.remove('/a/.kafka_cleanshutdown')
    w.disk.open('/a/t-0/00000000000000000000.log').write(79, [Buffer.alloc(5)])
    w.disk.hook = ({ path }) => (path.startsWith('/a/t-0') ? new DiskError('EIO', 'broken') : undefined)
    const manager = await w.open({ dirs: ['/a', '/b'] })
    t.same(
      manager.dirs.map(({ isOnline }) => isOnline),
      [false, true],
    )
    t.equal(manager.get('t', 1)?.logEndOffset, 1)
    manager.abandon()
    w.disk.replaceFile('/b/x', '')
    await t.rejects(w.open({ dirs: ['/a'] }), { code: 'EIO' })
    w.disk.hook = undefined
    await w.open({ dirs: ['/a'] })
  },
)

t.test('when a log has been idle for some time, its recent batches are dropped from memory', async (t) => {
  const w = new World()
  const manager = await w.open()
  append(create(manager, 't'), 10)
  t.ok(manager.environment.tails.pinnedBytes > 0)
  w.time.advance(20_000)
  t.equal(manager.environment.tails.pinnedBytes, 0)
})

t.test('idle producers expire', async (t) => {
  const w = new World()
  const manager = await w.open()
  const log = create(manager, 't')
  const records = batch({ producerId: 1, producerEpoch: 0, baseSequence: 0 })
  log.appendAsLeader(records, { leaderEpoch: 0, origin: 'client', nowMs: NOW_MS })
  log.write()
  w.time.advance(86_400_000 + 600_000)
  t.equal(log.producers.producers.size, 0)
})

t.test('a damaged meta.properties takes only its own directory offline', async (t) => {
  const w = new World()
  const first = await w.open({ dirs: ['/a', '/b'] })
  create(first, 't')
  await first.shutdown()
  const dir = w.disk.exists('/a/t-0') ? '/a' : '/b'
  w.disk.replaceFile(`${dir}/meta.properties`, 'version=x\n')
  const again = await w.open({ dirs: ['/a', '/b'] })
  t.equal(again.dirs.filter(({ isOnline }) => isOnline).length, 1)
  t.equal(again.get('t', 0), undefined)
  await again.shutdown()
  await t.rejects(w.open({ dirs: [dir] }), { name: 'DiskError', message: /is damaged: / })
})

t.test('a log can be moved to another directory', async (t) => {
  const w = new World()
  const dirs = ['/a', '/b']
  const manager = await w.open({ dirs })
  const log = create(manager, 't', 0, manager.dirs[0]!.id)
  append(log, 5)
  const future = manager.moves.createFuture(log, resolve('/b'))
  t.match(w.names('/b').join(), /t-0\.[0-9a-f]{32}-future/)
  t.equal(manager.get('t', 0), log)
  t.equal(manager.future('t', 0), future)
  t.same(
    manager.usage().map(({ logs }) => logs.map(({ isFuture }) => isFuture)),
    [[false], [true]],
  )
  for (const part of log.batches()) future.appendAsFollower(part, { leaderEpoch: 0 })
  await manager.shutdown()
  t.match(w.checkpoint('/b/recovery-point-offset-checkpoint'), 't 0 5')

  const next = await w.open({ dirs })
  t.match(next.future('t', 0), { logEndOffset: 5, recoveryPoint: 5, topicId: TOPIC_ID })
  const [current, moved] = [next.get('t', 0)!, next.future('t', 0)!]
  t.equal(next.moves.replaceWithFuture('t', 0), moved)
  t.equal(moved.dir, resolve('/b/t-0'))
  t.equal(next.get('t', 0), moved)
  append(moved, 2)
  await moved.flush()
  t.match([...current.batches()].length, 1, 'readers of the old log continue')
  next.abandon()
  w.disk.crash('synced')
  const last = await w.open({ dirs })
  t.match(last.get('t', 0), { dir: resolve('/b/t-0'), logEndOffset: 7 })
  t.equal(last.future('t', 0), undefined)
})

t.test(
  "a future log replaces a missing current log if the metadata assigns the replica to the future log's directory",
  async (t) => {
    for (const isAssignedDirectory of [true, false]) {
      const w = new World()
      const manager = await w.open({ dirs: ['/a', '/b'] })
      manager.moves.createFuture(create(manager, 't', 0, manager.dirs[0]!.id), resolve('/b'))
      append(manager.future('t', 0)!, 3)
      manager.abandon()
      w.disk.removeTree('/a/t-0')
      const next = await w.open({ dirs: ['/a', '/b'] })
      await next.moves.promoteFutures(
        (log, dirId) => isAssignedDirectory && log.topicId === TOPIC_ID && dirId === next.dirs[1]!.id,
      )
      t.equal(next.get('t', 0)?.dir, isAssignedDirectory ? resolve('/b/t-0') : undefined)
      t.equal(next.future('t', 0)?.logEndOffset, isAssignedDirectory ? undefined : 3)
    }
  },
)

t.test('the start fails if a partition has two future logs or two current logs', async (t) => {
  for (const suffix of [`.${'0'.repeat(32)}-future`, '']) {
    const w = new World()
    await (await w.open({ dirs: ['/a', '/b'] })).shutdown()
    for (const dir of ['/a', '/b']) w.makeEmptyLog(`${dir}/t-0${suffix}`)
    await t.rejects(w.open({ dirs: ['/a', '/b'] }), {
      name: 'LogDirError',
      message: /t-0 has two logs: \S*a.t-0.* and \S*b.t-0/,
    })
  }
})

t.test(
  'if a partition has logs in two log directories, the log in the directory named by the cluster metadata is kept, and the other log gets the suffix -stray',
  async (t) => {
    for (const home of [0, 1]) {
      const w = new World()
      const first = await w.open({ dirs: ['/a', '/b'] })
      append(create(first, 't', 0, first.dirs[0]!.id), 3)
      await first.shutdown()
      w.disk.rename('/a/t-0', '/t-0')
      const second = await w.open({ dirs: ['/a', '/b'] })
      append(create(second, 't', 0, second.dirs[1]!.id), 5)
      await second.shutdown()
      w.disk.rename('/t-0', '/a/t-0')

      const both = await w.open({ dirs: ['/a', '/b'] })
      t.throws(() => both.found.resolveDuplicates(() => 1), {
        name: 'LogDirError',
        message: /t-0 has two logs: \S*a.t-0.* and \S*b.t-0/,
      })
      both.found.resolveDuplicates((_, dirId) => (dirId === both.dirs[home]!.id ? 2 : 1))
      t.match(both.get('t', 0), { dir: resolve(['/a/t-0', '/b/t-0'][home]!), logEndOffset: [3, 5][home] })
      t.match(w.names(['/b', '/a'][home]!).join(), /t-0\.[0-9a-f]{32}-stray/, 'renamed, not deleted')
      await both.shutdown()
      t.equal((await w.open({ dirs: ['/a', '/b'] })).get('t', 0)?.logEndOffset, [3, 5][home])
    }
  },
)

t.test('the directories of future logs that are not assigned to this broker get the suffix -stray', async (t) => {
  const w = new World()
  const manager = await w.open({ dirs: ['/a', '/b'] })
  manager.moves.createFuture(create(manager, 't', 0, manager.dirs[0]!.id), resolve('/b'))
  manager.found.retainOnly(() => false)
  t.match(w.names('/b').join(), /t-0\.[0-9a-f]{32}-stray/)
  t.equal(manager.future('t', 0), undefined)
})

t.test('a start warns of a missing meta.properties only if the directory has logs', async (t) => {
  const w = new World()
  const logger = { ...silentLogger, child: () => logger }
  const warnings = t.capture(logger, 'warn')
  const manager = await w.open({ logger })
  create(manager, 't')
  await manager.shutdown()
  t.same(warnings(), [])
  w.disk.lose('/a/meta.properties')
  await w.open({ logger })
  t.match(warnings(), [{ args: [/^meta\.properties was missing/, { dir: '/a' }] }])
})

t.test('a replaced file is found at once if its log takes writes, and in its turn if not', async (t) => {
  for (const [takesWrites, expectedChecks] of [
    [true, 1],
    [false, 2],
  ] as const) {
    const manager = await new World().open()
    const logs = Array.from({ length: 201 }, (_, partition) => create(manager, 'orders', partition))
    for (const log of logs) append(log)
    manager.checkDirs('all')
    const last = logs.at(-1)!
    manager.environment.files.hasLostName = (file) => file.startsWith(last.dir)
    if (takesWrites) append(last)
    let checks = 0
    for (; checks < 10 && last.failure === undefined; checks++) manager.checkDirs('due')
    t.equal(checks, expectedChecks)
  }
})

t.test('flush.ms syncs the records of an idle log', async (t) => {
  const w = new World()
  const manager = await w.open({ keys: { 'log.flush.scheduler.interval.ms': 100 } })
  const logs = [500, 501].map((ms) => manager.getOrCreate('t', ms, TOPIC_ID, configWith({ 'flush.ms': ms })))
  await w.time.settle()
  for (const log of logs) append(log)
  await w.time.run(500)
  t.same(
    logs.map(({ recoveryPoint }) => recoveryPoint),
    [1, 0],
  )
})

t.test('a file that cannot be opened at a start is not taken for damaged or missing', async (t) => {
  for (const name of [
    't-0',
    'log-start-offset-checkpoint',
    'partition.metadata',
    'leader-epoch-checkpoint',
    '.snapshot',
  ]) {
    const w = new World()
    const options = { dirs: ['/a', '/b'] }
    const first = await w.open(options)
    append(create(first, 't'), 3)
    await first.shutdown()
    const names = w.names('/a/t-0')
    const allowed = (path: string): string => {
      if (path.startsWith(resolve('/a')) && path.endsWith(name)) throw new DiskError('EACCES', path)
      return path
    }
    const { list, readFile } = w.disk
    w.disk.list = (path) => list.call(w.disk, allowed(path))
    w.disk.readFile = (path) => readFile.call(w.disk, allowed(path))
    const { dirs } = await w.open(options)
    w.disk.list = list
    t.same([dirs.map(({ isOnline }) => isOnline), w.names('/a/t-0')], [[false, true], names], name)
  }
})

t.test('a log directory goes offline if it loses meta.properties, or an active segment is replaced', async (t) => {
  for (const isReplaced of [false, true]) {
    const w = new World()
    const manager = await w.open()
    const log = create(manager, 't')
    if (isReplaced) manager.environment.files.hasLostName = () => true
    else w.disk.remove('/a/meta.properties')
    manager.checkDirs('all')
    t.throws(() => append(log), { code: ErrorCode.KAFKA_STORAGE_ERROR })
    t.throws(() => create(manager, 'u'), DiskError)
  }
})

t.test('a log directory goes offline if the removal of its clean shutdown marker cannot be synced', async (t) => {
  const w = new World()
  await (await w.open({ dirs: ['/a', '/b'] })).shutdown()
  failOn(w.disk, 'syncDir', /a$/, 'EIO')
  const manager = await w.open({ dirs: ['/a', '/b'] })
  await w.time.settle()
  t.same(
    manager.usage().map(({ isOnline }) => isOnline),
    [false, true],
  )
})

t.test('a shutdown after a kill does not mark the directory as clean', async (t) => {
  const w = new World()
  const manager = await w.open()
  manager.abandon()
  await manager.shutdown()
  t.notOk((await w.open()).wasShutDownCleanly)
})

t.test('the checkpoints list a lost log until the cluster metadata is known', async (t) => {
  const w = new World()
  const first = await w.open()
  append(create(first, 't'), 3)
  first.get('t', 0)!.highWatermark = 3
  first.topicIds.repair(() => undefined)
  await first.shutdown()
  w.disk.removeTree('/a/t-0')
  for (const isKnown of [false, true]) {
    const manager = await w.open()
    if (isKnown) manager.found.retainOnly(() => true)
    await manager.shutdown()
    for (const name of ['recovery-point', 'replication'])
      t.equal(w.checkpoint(`/a/${name}-offset-checkpoint`).includes('t 0 3'), !isKnown)
  }
})

t.test('a stray log takes the place only of an empty log or one of another topic, whose records stay', async (t) => {
  const otherId = 'topic0000000000000002A'
  const cases: [
    name: string,
    prepare: (manager: LogManager, w: World) => unknown,
    end: number | undefined,
    strayEnds: number[],
  ][] = [
    ['an empty log', (manager) => create(manager, 't'), 3, []],
    ['a log with a record', (manager) => append(create(manager, 't')), 1, [3]],
    ['another topic', (manager) => append(manager.getOrCreate('t', 0, otherId, configWith())), 3, [1]],
    ['a log that moves', (manager) => manager.moves.createFuture(create(manager, 't'), resolve('/b')), 0, [3]],
    ['an empty directory', (_, w) => w.disk.makeDir('/a/t-0'), 3, []],
    ['a directory with a file', (_, w) => w.makeEmptyLog('/a/t-0'), undefined, [3]],
  ]
  for (const [name, prepare, end, strayEnds] of cases) {
    const w = new World()
    const manager = await w.open({ dirs: ['/a', '/b'] })
    append(create(manager, 't'), 3)
    manager.found.retainOnly(() => false)
    prepare(manager, w)
    manager.found.takeBack(({ topic }) => topic)
    manager.strays.report(() => true)
    t.same(
      [manager.get('t', 0)?.logEndOffset, manager.strays.reported.map((stray) => stray.end)],
      [end, strayEnds],
      name,
    )
  }
})

t.test('a node that recovers by itself keeps the longer of two logs that fit equally well', async (t) => {
  for (const counts of [
    [1, 2],
    [2, 1],
  ]) {
    const w = new World()
    const dirs = ['/a', '/b']
    await (await w.open({ dirs })).shutdown()
    for (const [index, dir] of dirs.entries()) {
      const alone = await w.open({ dirs: [dir] })
      append(create(alone, 't'), counts[index])
      await alone.shutdown()
    }
    const manager = await w.open({ dirs, keys: { 'odradek.auto.recover.enable': true } })
    manager.found.resolveDuplicates(() => 1)
    t.same([manager.get('t', 0)?.logEndOffset, manager.strays.find().length], [2, 1])
  }
})

t.test('the records of a moved log are not removed if they cannot be set aside', async (t) => {
  const w = new World()
  const manager = await w.open()
  append(create(manager, 't'))
  failOn(w.disk, 'rename', /log$/, 'EIO')
  manager.delete('t', 0, 'moved')
  await w.time.run(61_000)
  t.same([manager.dirs[0]!.isOnline, w.disk.paths().filter((path) => path.endsWith('.log')).length], [false, 1])
})

t.test('a future log that cannot be renamed at a start takes its directory offline', async (t) => {
  const w = new World()
  w.makeEmptyLog(`/a/t-0.${'0'.repeat(32)}-future`)
  const manager = await w.open()
  failOn(w.disk, 'rename', /future$/, 'EIO')
  await manager.moves.promoteFutures(() => true)
  t.same([manager.get('t', 0), manager.dirs[0]!.isOnline], [undefined, false])
})

t.test(
  'a new log removes the empty folder that a crash has left of it in another directory, and no other',
  async (t) => {
    const w = new World()
    for (const dir of ['/a/t-0', '/b/t-0', '/a/t-1', '/b/t-1', '/a/backup-2025']) w.disk.makeDir(dir)
    w.disk.replaceFile('/a/t-1/notes.txt', 'mine')
    const logs = await w.open({ dirs: ['/a', '/b'] })
    for (const partition of [0, 1]) logs.getOrCreate('t', partition, TOPIC_ID, configWith({}))
    const countOf = (name: string) => ['/a', '/b'].filter((dir) => w.disk.exists(`${dir}/${name}`)).length
    t.same(['t-0', 't-1/notes.txt', 'backup-2025'].map(countOf), [1, 1, 1])
  },
)

t.test(
  'a start keeps producers that may have expired until it knows its config, while they displace no others',
  async (t) => {
    const w = new World()
    const first = await w.open()
    for (const topic of ['a', 'b', 'c', 'd']) {
      const log = create(first, topic)
      for (let producerId = 0; producerId < 100; producerId++) {
        const bytes = batch({ producerId, producerEpoch: 0, baseSequence: 0, timestamp: NOW_MS - 2 * 86_400_000 })
        log.appendAsLeader(bytes, { leaderEpoch: 0, origin: 'client', nowMs: NOW_MS })
      }
      log.write()
    }
    await first.shutdown()
    const producersIn = (logs: LogManager) =>
      [...logs.all()].reduce((sum, log) => sum + log.producers.producers.size, 0)
    for (const [producerIds, kept] of [
      [2 ** 24, 400],
      [2 ** 18, 0],
    ] as const) {
      const memory = new NodeMemory({ bytes: 2 ** 30, v8Bytes: () => 2 ** 30, chosen: { producerIds } })
      const logs = await w.open({ awaitsConfig: true, memory, keys: { 'num.recovery.threads.per.data.dir': 1 } })
      t.equal(producersIn(logs), kept)
      logs.reconfigured()
      t.equal(producersIn(logs), 0)
      await logs.shutdown()
    }
  },
)

t.test('a start without a log directory is refused', async (t) => {
  await t.rejects(new World().open({ dirs: [] }), { name: 'LogDirError', message: 'no log directory is configured' })
})

t.test('a meta.properties of version 0 without a cluster id gets that of the other directory', async (t) => {
  const w = new World()
  const first = await w.open({ dirs: ['/b'] })
  await first.shutdown()
  w.disk.makeDir('/a')
  w.disk.replaceFile('/a/meta.properties', 'version=0\nbroker.id=1\n')
  await w.open({ dirs: ['/a', '/b'] })
  t.match(w.text('/a/meta.properties'), `cluster.id=${first.clusterId}\n`)
})

t.test('a log directory goes offline if its new meta.properties cannot be synced', async (t) => {
  const w = new World()
  failOn(w.disk, 'sync', /a.meta\.properties$/, 'EIO')
  const manager = await w.open({ dirs: ['/a', '/b'] })
  await w.time.settle()
  t.match(manager.dirs, [{ isOnline: false }, { isOnline: true }])
})

t.test('an empty directory is refused beside one that a broker has used, even if that has no logs', async (t) => {
  const w = new World()
  const first = await w.open()
  first.topicIds.repair(() => undefined)
  await first.shutdown()
  await t.rejects(w.open({ dirs: ['/a', '/b'] }), /b is empty, while .*a is in use by node 1/)
})

t.test(
  'a node that recovers by itself tolerates hidden folders, and others once it has used the directory',
  async (t) => {
    const w = new World()
    const keys = { 'odradek.auto.recover.enable': true }
    for (const dir of ['/a/.git', '/a/notes']) w.disk.makeDir(dir)
    await t.rejects(w.open({ keys }), /notes is not a partition directory/)
    w.disk.removeTree('/a/notes')
    const manager = await w.open({ keys })
    create(manager, 't')
    await manager.shutdown()
    w.disk.makeDir('/a/notes')
    t.ok((await w.open({ keys })).get('t', 0))
  },
)

t.test('a log that finishes loading after its directory has failed is closed again', async (t) => {
  const w = new World()
  const dirs = ['/a', '/b']
  const first = await w.open({ dirs })
  for (const topic of ['bad', 'good']) append(create(first, topic, 0, first.dirs[0]!.id))
  first.abandon()
  w.disk.crash('written')
  const { readFile } = w.disk
  w.disk.readFile = (path) => {
    if (path.includes('bad-0')) throw new DiskError('EACCES', path)
    return readFile.call(w.disk, path)
  }
  w.disk.locksOpenFiles = true
  const manager = await w.open({ dirs, keys: { 'num.recovery.threads.per.data.dir': 2 } })
  t.same([manager.dirs[0]!.isOnline, [...manager.all()]], [false, []])
  t.doesNotThrow(() => w.disk.removeTree('/a/good-0'))
})

t.test('a lost log is expected from its stored start, or from 0 if only its topic id is listed there', async (t) => {
  for (const start of [2, 0]) {
    const w = new World()
    const first = await w.open()
    const log = create(first, 't')
    append(log, 3)
    log.highWatermark = 3
    log.advanceLogStart(2)
    first.topicIds.repair(() => undefined)
    await first.shutdown()
    w.disk.removeTree('/a/t-0')
    if (start === 0) w.disk.replaceFile('/a/log-start-offset-checkpoint', `0\n1\n${TOPIC_ID}:t 0 0\n`)
    t.same((await w.open()).found.formerOffsets('t-0', TOPIC_ID), { start, end: 3 })
  }
})

t.test('the records of a log that cannot be identified are set aside before it becomes a stray', async (t) => {
  const w = new World()
  const first = await w.open()
  append(create(first, 't'), 3)
  const records = w.disk.peek(first.get('t', 0)!.segments[0]!.path)
  await first.shutdown()
  w.disk.remove('/a/t-0/partition.metadata')
  const manager = await w.open()
  manager.topicIds.repair(() => ({ topicId: TOPIC_ID, isOnlyReplica: false }))
  manager.found.retainOnly(() => false)
  const entries = manager.environment.setAside.list()
  t.match(entries, [{ start: 0, end: 3, reason: 'unidentified', isLoss: true }])
  t.same(w.disk.peek(segmentFile(entries[0]!.dir, 0, '.log')), records)
  t.same([manager.get('t', 0), manager.strays.find(), manager.dirs[0]!.isOnline], [undefined, [], true])
})

t.test('a disk error while a stray log is taken back takes its directory offline', async (t) => {
  const w = new World()
  const manager = await w.open()
  append(create(manager, 't'))
  manager.found.retainOnly(() => false)
  failOn(w.disk, 'rename', /stray$/, 'EIO')
  manager.found.takeBack(({ topic }) => topic)
  t.same([manager.get('t', 0), manager.dirs[0]!.failure?.code], [undefined, 'EIO'])
})

t.test('a stray log ends before its first damaged batch, and is left out if it goes while it is read', async (t) => {
  const w = new World()
  const manager = await w.open()
  for (const count of [2, 3, 4]) append(create(manager, 't'), count)
  manager.found.retainOnly(() => false)
  const stray = manager.strays.find()[0]!
  flipBit(w.disk, segmentFile(stray.dir, 0, '.log'), batch({ count: 2 }).length + 70)
  t.same(manager.strays.endOf(stray), { offset: 2, epoch: 0 })
  w.disk.stat = () => undefined
  t.same(manager.strays.find(), [])
})

t.test('no log is created on a full volume, whose directory stays online', async (t) => {
  const w = new World()
  const system = w.options().system
  const config = { 'odradek.disk.reserve.bytes': 80_000 }
  const volumes = new Volumes([new Volume(resolve('/a'), { system, config, logger: silentLogger, isKept: false })])
  const manager = await w.open({ volumes })
  w.disk.capacityBytes = 10_000
  volumes.all[0]!.check()
  t.throws(() => create(manager, 't'), { code: 'ENOSPC' })
  t.same([w.disk.exists('/a/t-0'), manager.dirs[0]!.isOnline], [false, true])
})

t.test('freeing space applies the limit of the log directory, down to the active segment', async (t) => {
  const w = new World()
  const manager = await w.open({ keys: { 'odradek.log.dir.retention.bytes': 1000 } })
  const logs = Array.from({ length: 11 }, (_, partition) => create(manager, 't', partition))
  for (const log of logs) {
    log.appendAsLeader(batchOf(100), { leaderEpoch: 0, origin: 'client', nowMs: NOW_MS })
    log.write()
    log.highWatermark = 1
  }
  await manager.freeSpace()
  t.same([manager.limit.removedBytes, logs[0]!.logStartOffset, logs[1]!.logStartOffset], [100, 1, 0])
})

t.test('a list of own segments that could not be written is renewed within a minute', async (t) => {
  const w = new World()
  const manager = await w.open({ keys: { 'odradek.auto.recover.enable': true } })
  manager.listOwnSegments()
  failOn(w.disk, 'write', /own-segment/, 'ENOSPC')
  append(create(manager, 't'))
  t.notOk(w.disk.exists('/a/own-segment-checkpoint'))
  w.disk.hook = undefined
  await w.time.run(60_000)
  t.match(w.text('/a/own-segment-checkpoint'), /^t-0 0 /m)
})

t.test('a truncation writes no checkpoint into a directory that has failed', async (t) => {
  const w = new World()
  const manager = await w.open()
  const log = create(manager, 't')
  await w.time.settle()
  manager.failDir(log.dir, new DiskError('EIO', 'broken'))
  const operations: unknown[] = []
  w.disk.observer = (operation) => void operations.push(operation)
  manager.checkpoints.afterTruncation(log)
  await w.time.settle()
  t.same(operations, [])
})

t.test('only the latest 100,000 requests for the directory of a missing replica are kept', async (t) => {
  const { moves } = await new World().open()
  for (let partition = 0; partition <= 100_000; partition++) moves.requestDir('t', partition, '/a')
  t.same([moves.requestedDirs.size, moves.requestedDirs.has('t-0')], [100_000, false])
})

t.test('only the segments of a moved log are set aside, and no other file that ends in .log', async (t) => {
  const w = new World()
  const manager = await w.open()
  append(create(manager, 't'))
  w.disk.replaceFile('/a/t-0/notes.log', 'mine')
  manager.delete('t', 0, 'moved')
  await w.time.settle()
  t.match(manager.environment.setAside.list(), [{ start: 0, end: 1, bytes: batch().length }])
})

t.test('the rename of a deleted log is tried for as long as it is in use, but not after a disk error', async (t) => {
  for (const isBroken of [false, true]) {
    const w = new World()
    const manager = await w.open()
    create(manager, 't')
    failOn(w.disk, 'rename', /t-0$/, 'EBUSY')
    manager.delete('t', 0)
    if (isBroken) failOn(w.disk, 'rename', /t-0$/, 'EIO')
    await w.time.run(25_000)
    w.disk.hook = undefined
    await w.time.run(10_000)
    t.same([w.disk.exists('/a/t-0'), manager.dirs[0]!.isOnline], [isBroken, !isBroken])
  }
})

t.test('a shutdown waits for the rename of a deleted log', async (t) => {
  const w = new World()
  const manager = await w.open()
  create(manager, 't')
  failOn(w.disk, 'rename', /t-0$/, 'EBUSY')
  manager.delete('t', 0)
  const stopping = manager.shutdown()
  w.disk.hook = undefined
  await Promise.all([stopping, w.time.run(100)])
  t.equal((await w.open()).get('t', 0), undefined)
})

t.test('a deletion after a kill leaves no timer, and writes no checkpoint', async (t) => {
  const w = new World()
  const manager = await w.open()
  create(manager, 't')
  await w.time.settle()
  manager.abandon()
  const writes = t.capture(manager.checkpoints, 'writeIfRoom')
  manager.delete('t', 0)
  await w.time.settle()
  t.same([w.time.pending, writes()], [0, []])
})

t.test('a slow shutdown reports its progress', async (t) => {
  const w = new World()
  const logger = { ...silentLogger }
  const warnings = t.capture(logger, 'warn')
  const manager = await w.open({ logger })
  for (const topic of ['fast', 'slow']) append(create(manager, topic))
  const { promise: isSynced, resolve: sync } = Promise.withResolvers<void>()
  const file = manager.environment.files.use(manager.get('slow', 0)!.segments[0]!.path, (open) => open.underlying)
  file.syncAsync = () => isSynced
  const stopping = manager.shutdown()
  await w.time.run(5000)
  sync()
  await Promise.all([stopping, w.time.run(5000)])
  t.match(warnings(), [{ args: ['still flushing logs to disk', { flushed: 1, of: 2 }] }])
})
