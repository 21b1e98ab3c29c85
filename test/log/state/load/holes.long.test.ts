import t from 'tap'
import { buildMarker } from '../../../../protocol/records/control.ts'
import { DiskError } from '../../../../src/base/disk.ts'
import type { LogOptions } from '../../../../src/log/log.ts'
import type { MemoryDisk } from '../../../../src/testing/memory-disk.ts'
import { until } from '../../../until.ts'
import { batch, batchOf, cutAtOnce, DIR, failOn, holesOf, LogWorld, NOW_MS } from '../../world.ts'

const name = (offset: number, suffix = '.log') => `${DIR}/${String(offset).padStart(20, '0')}${suffix}`
const offsetsOf = ({ log }: LogWorld): number[] => [...log.batches()].map((one) => Number(one.readBigInt64BE()))

/** Returns a flushed log with one record for each key, and three records in each segment. */
async function filled(keys = 'abcdefghij'): Promise<LogWorld> {
  const w = new LogWorld({ 'internal.segment.bytes': 1000, 'index.interval.bytes': 0, 'cleanup.policy': ['compact'] })
  for (const key of keys) w.append(batchOf(300, { key }))
  w.log.highWatermark = keys.length
  await w.log.flush()
  return w
}

function compact(w: LogWorld): Promise<void> {
  const resources = { slices: w.slices, maxKeyBytes: 1_000_000, loadFactor: 0.9, maxBytesPerSecond: Number.MAX_VALUE }
  return w.log.compaction.run(w.log.compaction.plan(), resources)
}

/**
 * Calls `action`, and copies the disk just before each disk operation. Returns the copies, which are the states in
 * which a kill could leave the disk.
 */
async function killsDuring(disk: MemoryDisk, action: () => unknown): Promise<MemoryDisk[]> {
  const disks: MemoryDisk[] = []
  disk.observer = () => disks.push(disk.copy())
  await action()
  disk.observer = undefined
  return disks
}

const recover = (disk: MemoryDisk, options: Partial<LogOptions> = {}) => new LogWorld({}, { disk, ...options })

t.test('a kill during a truncation leaves a prefix of the log, with no records missing in the middle', async (t) => {
  for (const truncate of [(w: LogWorld) => cutAtOnce(w.log, 0), (w: LogWorld) => w.log.truncateFullyAndStartAt(50)]) {
    const w = await filled()
    const lengths = new Set<number>()
    for (const disk of await killsDuring(w.disk, () => truncate(w))) {
      const offsets = offsetsOf(recover(disk, { recoveryPoint: 9 }))
      t.same(offsets, [...offsets.keys()])
      lengths.add(offsets.length)
    }
    t.same([...lengths], [10, 9, 6, 3, 0])
  }
})

t.test(
  'opening a log detects a missing or shortened segment below the recovery point, even after a clean shutdown',
  async (t) => {
    const damages: [(disk: MemoryDisk) => void, from: number][] = [
      [(disk) => disk.remove(name(3)), 3],
      [(disk) => disk.open(name(3)).truncate(0), 3],
      [(disk) => disk.open(name(3)).truncate(450), 4],
      [(disk) => disk.open(name(3)).truncate(600), 5],
    ]
    for (const [damage, from] of damages) {
      for (const clean of [true, false]) {
        const w = await filled()
        await w.log.close()
        damage(w.disk)
        const log = w.open({ clean, recoveryPoint: 9 })
        t.same(holesOf(log), [{ from, to: 6 }])
        t.match(log, { wasIncomplete: true, logEndOffset: 10 })
      }
    }
  },
)

t.test('a damaged index entry is not mistaken for lost records', async (t) => {
  for (const entry of ['0000000200000123', '00000002ffffffff', '0000000200100000', '0000000700000258']) {
    const w = await filled()
    await w.log.close()
    w.disk.replaceFile(name(3, '.index'), Buffer.from(entry, 'hex'))
    t.same(holesOf(w.open({ clean: true })), [], entry)
  }
})

t.test(
  'a gap that compaction leaves is not mistaken for lost records, wherever a kill interrupts the compaction',
  async (t) => {
    const w = await filled('abxcdxefxg')
    const disks = await killsDuring(w.disk, () => compact(w))
    t.same(offsetsOf(w), [0, 1, 3, 4, 6, 7, 8, 9])
    for (const disk of [...disks, w.disk.copy()]) t.same(holesOf(recover(disk, { recoveryPoint: 9 }).log), [])
    await w.log.close()
    w.disk.remove(name(3))
    t.same(holesOf(w.open({ clean: true })), [{ from: 2, to: 6 }], 'a missing segment beside such a gap is found')
  },
)

t.test(
  'a log detects a lost record even at an offset that compaction had emptied before the log was truncated and refilled',
  async (t) => {
    const w = await filled('abxcdxefxg')
    await compact(w)
    await w.log.truncate({ kind: 'cut', to: 0 })
    for (const key of 'abxc') w.append(batchOf(300, { key }))
    await w.log.flush()
    w.disk.open(name(0)).truncate(600)
    t.same(holesOf(w.reopenUnclean()), [{ from: 2, to: 3 }])
  },
)

t.test('a gap in the offsets that a follower gets from its leader is not mistaken for lost records', async (t) => {
  const w = await filled('abc')
  w.log.appendAsFollower(batchOf(300, { baseOffset: 20 }), { leaderEpoch: 0 })
  const log = await w.reopenClean()
  t.equal(log.segments[1]?.baseOffset, 20)
  t.same(holesOf(log), [])
})

t.test(
  'if the file that lists the offset gaps left by compaction is missing, the log reports the gaps as data loss but loads all records',
  async (t) => {
    const w = await compactedWithoutList()
    t.equal(w.open({ clean: false, compactedTo: 9 }).repair.holeOffset, 2)
    w.log.repair.acceptCompactedGaps()
    t.same(offsetsOf(w), [0, 1, 3, 4, 6, 7, 8, 9])
    t.match(await w.reopenClean(), { repair: { holeOffset: undefined }, wasIncomplete: false })
  },
)

/**
 * Returns a closed log in which compaction has removed the offsets 2 and 5. The file segment-gap-checkpoint is deleted,
 * to imitate a log written by Apache Kafka or by an earlier release of Odradek.
 */
async function compactedWithoutList(): Promise<LogWorld> {
  const w = await filled('abxcdxefxg')
  await compact(w)
  await w.log.close()
  w.disk.remove(`${DIR}/segment-gap-checkpoint`)
  return w
}

t.test(
  'after a clean shutdown, offset gaps in the compacted part of a log are not reported as data loss, even if the file segment-gap-checkpoint is missing',
  async (t) => {
    const w = await compactedWithoutList()
    t.match(w.open({ clean: true, compactedTo: 9, lastWriter: 'others' }), {
      repair: { holeOffset: undefined },
      wasIncomplete: false,
    })
    await until(() => w.disk.exists(`${DIR}/segment-gap-checkpoint`))
    t.same(holesOf(w.reopenUnclean({ compactedTo: 9 })), [], 'the start has listed the gaps')
    const partly = await compactedWithoutList()
    const { damage } = partly.open({ clean: true, compactedTo: 3, lastWriter: 'others' })
    t.match(damage, { found: 0, ranges: [{ start: 5, end: 6, mayBeCompacted: true }] }, 'a later gap is in doubt')
  },
)

t.test(
  'if a crash loses the file that lists compaction gaps, the log reports the gaps as lost records, also after a clean restart',
  async (t) => {
    const w = await compactedWithoutList()
    t.equal(w.open({ clean: false, recoveryPoint: 9, compactedTo: 9 }).repair.holeOffset, 2)
    await w.log.close()
    t.equal(w.open({ clean: true, compactedTo: 9 }).repair.holeOffset, 2)
  },
)

t.test(
  'the loss of a segment file is detected in a compacted log whose offsets were consecutive before the loss',
  async (t) => {
    const w = await filled()
    await compact(w)
    await w.log.close()
    w.disk.remove(name(3))
    t.same(holesOf(w.open({ clean: true, compactedTo: 9 })), [{ from: 3, to: 6 }])
  },
)

t.test('retention passes a missing segment only when the record after it has expired', async (t) => {
  const w = await filled('abcdefghi')
  w.append(batchOf(300, { timestamp: NOW_MS + 1000 }))
  await w.log.close()
  w.disk.remove(name(6))
  const log = w.open({ clean: true, highWatermark: 10, config: { ...w.config, 'cleanup.policy': ['delete'] } })
  w.time.advance(log.config['retention.ms'] + 1)
  log.applyRetention()
  t.match(log, { logStartOffset: 3, repair: { holeOffset: 6 } })
  w.time.advance(1000)
  log.applyRetention()
  t.match(log, { logStartOffset: 10, repair: { holeOffset: undefined } })
})

t.test(
  'aborted transactions stay aborted if the broker is killed during a compaction and again during the recovery that follows',
  async (t) => {
    const w = new LogWorld({ 'cleanup.policy': ['compact'] })
    const producer = { producerId: 1, producerEpoch: 0 }
    w.append(batch({ ...producer, baseSequence: 0, isTransactional: true }))
    const marker = buildMarker({ ...producer, isCommit: false, coordinatorEpoch: 0, timestamp: NOW_MS })
    w.append(marker, { origin: 'coordinator' })
    w.log.roll()
    w.log.highWatermark = 2
    await w.log.flush()
    // Makes a disk list its directories in reverse order, because a real file system guarantees no order.
    const backwards = (disk: MemoryDisk) => {
      const list = disk.list.bind(disk)
      disk.list = (path) => list(path).reverse()
      return disk
    }
    const wrong: string[] = []
    const check = (disk: MemoryDisk) => {
      const files = [...disk.files().keys()].join(' ')
      const { log } = recover(disk, { recoveryPoint: 2 })
      if (log.segments[0]!.txnIndex.entries().length !== 1) wrong.push(files)
    }
    for (const killed of await killsDuring(w.disk, () => compact(w))) {
      for (const disk of [killed.copy(), backwards(killed)]) {
        const disks = await killsDuring(disk, () => recover(disk, { recoveryPoint: 2 }))
        disks.forEach(check)
      }
    }
    t.same(wrong, [])
  },
)

t.test('a truncation that removes one segment and fails to remove the next leaves a prefix of the log', async (t) => {
  const w = await filled()
  w.disk.hook = ({ path }) => (path === name(6) ? new DiskError('EIO', 'cannot remove') : undefined)
  t.throws(() => cutAtOnce(w.log, 0), { code: 'EIO' })
  w.disk.hook = undefined
  t.match(w.reopenUnclean({ recoveryPoint: 9 }), { logEndOffset: 9, repair: { holeOffset: undefined } })
})

t.test('gaps that Apache Kafka has left since the list of gaps was written are not reported as damage', async (t) => {
  const w = await compactedWithoutList()
  w.disk.replaceFile(`${DIR}/segment-gap-checkpoint`, '0\n0\n')
  w.open({ clean: true, compactedTo: 9, isCompactedByOthers: true }).repair.acceptCompactedGaps()
  t.same([w.log.damage.found, offsetsOf(w)], [0, [0, 1, 3, 4, 6, 7, 8, 9]])
})

t.test('after a compaction by another program, only the gaps in the compacted part are in doubt', async (t) => {
  const w = await filled('abcdefghijklm')
  w.log.highWatermark = 6
  await compact(w)
  await w.log.close()
  for (const base of [3, 9])
    for (const file of w.disk.paths().filter((path) => path.startsWith(name(base, '.')))) w.disk.remove(file)
  const { ranges } = w.open({ clean: true, compactedTo: 6, isCompactedByOthers: true }).damage
  t.match(ranges, [
    { start: 3, mayBeCompacted: true },
    { start: 9, mayBeCompacted: false },
  ])
})

t.test('unchecked gaps stay in doubt while a full disk keeps them out of their file', async (t) => {
  const w = await compactedWithoutList()
  const { damage, repair } = w.open({ clean: true, compactedTo: 9 })
  failOn(w.disk, 'write', /unchecked-gap/, 'ENOSPC')
  repair.acceptCompactedGaps()
  t.same(holesOf(w.log), [])
  t.equal(recover(w.disk.copy(), { compactedTo: 9 }).log.damage.ranges.length, 2)
  w.disk.hook = undefined
  w.log.roll()
  await w.log.flush()
  t.match(recover(w.disk.copy(), { compactedTo: 9 }).log.damage.unchecked.after(0), [{ start: 2 }, { start: 5 }])
  w.disk.remove(damage.unchecked.path)
  t.same(damage.unchecked.after(0), [], 'the removal of the file ends the report')
})

t.test('a list of gaps from before the last compaction makes no gap a hole', async (t) => {
  const list = `${DIR}/segment-gap-checkpoint`
  const w = await filled('abxcdxefxg')
  const earlier = w.disk.peek(list)
  await compact(w)
  await w.log.close()
  w.disk.tamper(list, earlier)
  const inDoubt = { found: 0, ranges: [2, 5].map((start) => ({ start, end: start + 1, mayBeCompacted: true })) }
  t.match(w.open({ clean: true, compactedTo: 9 }).damage, inDoubt)
  t.match(w.reopenUnclean({ compactedTo: 9 }).damage, inDoubt, 'also after a restart')
  w.log.repair.acceptCompactedGaps()
  t.same(offsetsOf(w), [0, 1, 3, 4, 6, 7, 8, 9])
  await w.log.close()
  for (const file of w.disk.paths().filter((path) => path.startsWith(name(3, '.')))) w.disk.remove(file)
  const { damage } = w.open({ clean: true, compactedTo: 9 })
  t.match(damage, { found: 1, ranges: [{ end: 6, mayBeCompacted: false }] }, 'the new list shows a lost segment')
})

t.test('a compaction that leaves no gap keeps the list of gaps up to date', async (t) => {
  const w = await filled()
  await compact(w)
  for (const file of w.disk.paths().filter((path) => path.startsWith(name(3, '.')))) w.disk.remove(file)
  const { damage } = w.reopenUnclean({ recoveryPoint: 9, compactedTo: 9 })
  t.match(damage, { found: 1, ranges: [{ start: 3, end: 6, mayBeCompacted: false }] })
})

const GAP_LIST = `${DIR}/segment-gap-checkpoint`

/** Starts on the segments of `disk` with another list of gaps, and returns the offsets that a single replica serves. */
function servedWith(disk: MemoryDisk, list: Buffer, options: Partial<LogOptions>): number[] | 'damage' {
  const copy = disk.copy()
  copy.tamper(GAP_LIST, list)
  const w = recover(copy, { lastWriter: 'us', ...options })
  w.log.repair.acceptCompactedGaps()
  return w.log.damage.found > 0 ? 'damage' : offsetsOf(w)
}

t.test('checkpoints that were copied before or after the segments make no gap a hole', async (t) => {
  for (const keys of ['abxcdxefxg', 'abcxxxxyzg']) {
    const w = await filled(keys)
    const moment = () => ({ disk: w.disk.copy(), offsets: offsetsOf(w), compactedTo: w.log.compactedTo ?? 0 })
    const moments = [moment()]
    for (const more of ['', 'bdxyyy', 'acefgxy']) {
      for (const key of more) w.append(batchOf(300, { key }))
      w.log.highWatermark = w.log.logEndOffset
      await w.log.flush()
      moments.push(moment())
      await compact(w)
      moments.push(moment())
    }
    for (const [at, { disk, offsets }] of moments.entries())
      for (const [listAt, { disk: other, compactedTo }] of moments.entries())
        for (const recoveryPoint of [0, 9]) {
          const served = servedWith(disk, other.peek(GAP_LIST), { compactedTo, recoveryPoint })
          t.strictSame(served, offsets, `${keys}: segments of moment ${at}, list of ${listAt}`)
        }
  }
})

t.test('nor does the list that has replaced a lost one, or that is from before the topic was compacted', async (t) => {
  for (const wasLost of [true, false]) {
    const w = await filled('abxcdxefxg')
    await w.log.close()
    w.disk.remove(GAP_LIST)
    const log = w.open({ clean: true })
    if (!wasLost) {
      log.config = { ...w.config, 'cleanup.policy': ['delete'] }
      await log.flush()
      t.notMatch(w.disk.peek(GAP_LIST).toString(), /^901 0$/m, 'the list of another topic names no segments')
      log.config = w.config
    }
    log.highWatermark = 10
    await log.flush()
    const earlier = w.disk.peek(GAP_LIST)
    await compact(w)
    t.strictSame(servedWith(w.disk, earlier, { recoveryPoint: 9 }), [0, 1, 3, 4, 6, 7, 8, 9])
  }
})

t.test('nor does a list from before a follower has fetched across a gap', async (t) => {
  const w = await filled('abcdef')
  const earlier = w.disk.peek(GAP_LIST)
  w.log.appendAsFollower(batchOf(300, { baseOffset: 20 }), { leaderEpoch: 0 })
  await w.log.close()
  for (const clean of [true, false]) t.strictSame(servedWith(w.disk, earlier, { clean }), [0, 1, 2, 3, 4, 5, 20])
})

t.test('a segment of a compacted log that is lost or cut short is damage beyond doubt', async (t) => {
  const w = await filled('abxcdxefxg')
  await compact(w)
  for (const key of 'hijklm') w.append(batchOf(300, { key, timestamp: NOW_MS + w.log.logEndOffset }))
  await w.log.flush()
  for (const base of [3, 9, 12])
    for (const bytes of [undefined, 0, 300, 350])
      for (const recoveryPoint of [0, 15]) {
        const disk = w.disk.copy()
        if (bytes !== undefined) disk.open(name(base)).truncate(bytes)
        else for (const file of disk.paths().filter((path) => path.startsWith(name(base, '.')))) disk.remove(file)
        t.equal(servedWith(disk, disk.peek(GAP_LIST), { compactedTo: 9, recoveryPoint }), 'damage', `${base} ${bytes}`)
      }
})

t.test('so is a lost segment that the list names, after an earlier release has added segments', async (t) => {
  const w = await filled('abxcdxefxg')
  await compact(w)
  const list = w.disk.peek(GAP_LIST)
  for (const key of 'hijklm') w.append(batchOf(300, { key }))
  await w.log.close()
  for (const file of w.disk.paths().filter((path) => path.startsWith(name(3, '.')))) w.disk.remove(file)
  t.equal(servedWith(w.disk, list, { clean: true, compactedTo: 9 }), 'damage')
})

t.test('a list of gaps from before a compaction that a stop has interrupted makes no gap a hole', async (t) => {
  for (const isFirst of [true, false]) {
    const w = await filled('abcdefghij')
    if (!isFirst) await compact(w)
    for (const key of 'cfiklm') w.append(batchOf(300, { key }))
    w.log.highWatermark = w.log.logEndOffset
    await w.log.flush()
    const earlier = w.disk.peek(GAP_LIST)
    const { sizeBytes } = w.log
    w.disk.observer = () => w.log.sizeBytes < sizeBytes && w.log.compaction.cancel()
    await t.rejects(compact(w))
    w.disk.observer = undefined
    const offsets = offsetsOf(w)
    await w.log.close()
    const stop = { clean: true, compactedTo: w.log.compactionCheckpoint ?? 0 }
    t.notOk(offsets.includes(2), 'the first segment ends in a gap')
    t.strictSame(servedWith(w.disk, earlier, stop), offsets)
    w.disk.open(name(6)).truncate(300)
    t.equal(servedWith(w.disk, w.disk.peek(GAP_LIST), stop), 'damage', 'a cut beside the right list')
  }
})

t.test(
  'an outdated list of leader epochs changes no batch, although compaction has removed the synced epoch',
  async (t) => {
    const w = new LogWorld()
    for (const [baseOffset, leaderEpoch] of [
      [0, 3],
      [22, 7],
      [29, 9],
    ] as const)
      w.log.appendAsFollower(batch({ baseOffset, leaderEpoch }), { leaderEpoch })
    await w.log.flush()
    w.disk.replaceFile(`${DIR}/leader-epoch-checkpoint`, '0\n2\n3 0\n6 18\n')
    const log = w.reopenUnclean({ recoveryPoint: 26, syncedEpoch: 9 })
    t.same(
      log.epochs.entries.map(({ epoch }) => epoch),
      [3, 7, 9],
    )
  },
)
