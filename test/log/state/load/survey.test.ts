import t from 'tap'
import { encodeOffsetCheckpoint, withChecksum } from '../../../../protocol/checkpoint/offset-checkpoint.ts'
import { buildBatch } from '../../../../protocol/records/build.ts'
import { DiskError } from '../../../../src/base/disk.ts'
import { findProblems } from '../../../../src/log/dirs/find-problems.ts'
import { SIDE_FILES, segmentFile } from '../../../../src/log/file-names.ts'
import { runAtOnce } from '../../../../src/log/files/disk-work.ts'
import type { LogFacts } from '../../../../src/log/state/load/log-facts.ts'
import { resolveConfig } from '../../../../src/node/config/config.ts'
import { acceptStorageLoss } from '../../../../src/node/storage/accept-storage-loss.ts'
import type { MemoryDisk } from '../../../../src/testing/memory-disk.ts'
import { createMemorySystem } from '../../../../src/testing/memory-system.ts'
import { batchOf, DIR, flipBit, LogWorld } from '../../world.ts'

const CLOSED: Partial<LogFacts> = { clean: true, lastWriter: 'us', recoveryPoint: 16, highWatermark: 16 }
const END = { topic: 't', partition: 0, offset: 16 }
const fileOf = (base: number) => segmentFile(DIR, base, '.log')
const spans = (ranges: readonly { start: number; end: number }[]) =>
  ranges.map(({ start, end }) => `${start}-${end - 1}`)
const spansIn = (lines: readonly string[]) =>
  lines.flatMap((line) => /offsets (\d+) to (\d+)/.exec(line)?.slice(1).join('-') ?? [])

/** Returns a closed log of the offsets 4 to 15, with four in each segment. */
async function closedLog(): Promise<LogWorld> {
  const w = new LogWorld({ 'internal.segment.bytes': 400 })
  for (let i = 0; i < 16; i++) w.append(batchOf(100))
  w.log.highWatermark = 16
  w.log.removeOldest(1)
  await w.log.close()
  return w
}

function lose(disk: MemoryDisk, ...bases: number[]): void {
  for (const { name } of disk.list(DIR)) if (bases.includes(Number.parseInt(name, 10))) disk.lose(`${DIR}/${name}`)
}

function acceptLossOn(disk: MemoryDisk, execute: boolean, print = (_: string) => {}): Promise<void> {
  disk.replaceFile('/data/meta.properties', 'version=1\ncluster.id=AAAAAAAAAAAAAAAAAAAAAQ\nnode.id=1\n')
  const { values: config } = resolveConfig({ flags: { 'log.dirs': '/data' } })
  return acceptStorageLoss({ ...createMemorySystem(1), disk }, { config, execute, print })
}

/** Runs the command on a copy of the disk, and returns the offsets that it names. */
async function namedByAcceptLoss(disk: MemoryDisk, lines: string[] = []): Promise<string[]> {
  await acceptLossOn(disk.copy(), false, (line) => lines.push(line))
  return spansIn(lines)
}

t.test('a start, dump-log --verify and accept-loss find the same offsets', async (t) => {
  const cases: Record<string, [(disk: MemoryDisk) => void, string[]]> = {
    nothing: [() => {}, []],
    'a value': [(disk) => flipBit(disk, fileOf(8), 190), ['9-9']],
    'a base offset': [(disk) => flipBit(disk, fileOf(8), 106), ['9-9']],
    'the last value': [(disk) => flipBit(disk, fileOf(12), 390), ['15-15']],
    'the last base offset': [(disk) => flipBit(disk, fileOf(12), 306), ['15-15']],
    'the last batch': [(disk) => disk.tamper(fileOf(12), disk.peek(fileOf(12)).subarray(0, 300)), ['15-15']],
    'the oldest segment': [(disk) => lose(disk, 4), ['4-7']],
    'a middle segment': [(disk) => lose(disk, 8), ['8-11']],
    'the newest segment': [(disk) => lose(disk, 12), ['12-15']],
    'all segments': [(disk) => lose(disk, 4, 8, 12), ['4-15']],
    'the mark of the first segment': [(disk) => disk.lose(`${DIR}/first-segment-4`), []],
    'the name of that mark': [(disk) => disk.rename(`${DIR}/first-segment-4`, `${DIR}/first-segment-8`), []],
    'the list of gaps': [(disk) => disk.lose(`${DIR}/segment-gap-checkpoint`), []],
  }
  for (const [name, [damage, expected]] of Object.entries(cases)) {
    const w = await closedLog()
    const { environment, disk } = w
    for (const file of ['recovery-point', 'replication'])
      disk.replaceFile(`/data/${file}-offset-checkpoint`, encodeOffsetCheckpoint(withChecksum([END])))
    disk.replaceFile('/data/.kafka_cleanshutdown', '')
    damage(disk)
    disk.hook = ({ kind }) => (/write|remove|rename|create|truncate/.test(kind) ? void t.fail(kind) : undefined)
    const verified = spansIn([...findProblems(environment, DIR)].map(({ problem }) => problem))
    disk.hook = undefined
    const accepted = await namedByAcceptLoss(disk)
    const log = w.open(CLOSED)
    await log.repair.examineBelow(16)
    log.damage.losses.noteLeading(log.logEndOffset)
    const started = spans([...log.damage.ranges, ...log.damage.losses.lost])
    t.same([started, verified, accepted], [expected, expected, expected], name)
    if (expected.length === 0) t.match(log, { logStartOffset: 4, logEndOffset: 16 })
  }
})

t.test('retention by a program that crashed at once does not move the end of the log back', async (t) => {
  const w = await closedLog()
  lose(w.disk, 4, 8, 12, 16)
  w.disk.replaceFile(fileOf(40), '')
  for (let start = 0; start < 2; start++) {
    const log = w.reopenUnclean({ lastWriter: 'us', recoveryPoint: 4 })
    t.match(log, { logEndOffset: 40, damage: { found: 0 } })
  }
})

t.test('a lost end is reported through restarts, until its file is removed', async (t) => {
  const w = await closedLog()
  lose(w.disk, 12)
  w.open(CLOSED)
  const lowered = { recoveryPoint: 12, highWatermark: 12 }
  w.reopenUnclean(lowered).damage.losses.noteLeading(12)
  const { losses } = w.reopenUnclean(lowered).damage
  t.same(losses.lost, [{ start: 12, end: 16 }])
  w.disk.remove(losses.path)
  t.same(losses.lost, [])
})

for (const [when, clean, laterMs] of [
  ['a clean stop', true, 0],
  ['a crash', false, 1],
] as const) {
  t.test(`segments that return below the mark after ${when} are set aside as a loss`, async (t) => {
    const w = await closedLog()
    w.disk.replaceFile(fileOf(0), batchOf(100))
    w.disk.setModified(fileOf(0), w.disk.stat(fileOf(0))!.modifiedMs + laterMs)
    w.disk.replaceFile(`${DIR}/leader-epoch-checkpoint`, '0\n1\n0 0\n')
    t.match([...findProblems(w.environment, DIR)], [{ file: /^0+\.log$/, problem: /the next start sets it aside/ }])
    t.match(w.open({ ...CLOSED, clean, logStartOffset: 5 }), { logStartOffset: 5, wasIncomplete: false })
    t.match(w.environment.setAside.list(), [{ start: 0, end: 4, reason: 'returned', isLoss: true }])
  })
}

t.test('what a crash leaves of a deletion is no loss, and goes with its topic', async (t) => {
  const w = await closedLog()
  w.disk.rename(`${fileOf(0)}.deleted`, fileOf(0))
  t.match(w.open({ ...CLOSED, clean: false }), { logStartOffset: 4, wasIncomplete: false })
  const { setAside } = w.environment
  t.match(setAside.list(), [{ start: 0, end: 4, reason: 'outdated', isLoss: false }])
  runAtOnce(setAside.removePrecautions((topic) => topic === 't'))
  t.same(setAside.list(), [])
})

t.test('an accept-loss that refuses keeps the report of a lost end', async (t) => {
  const w = await closedLog()
  lose(w.disk, 12)
  const log = w.open(CLOSED)
  log.damage.losses.noteLeading(12)
  await log.close()
  flipBit(w.disk, fileOf(4), 90)
  await t.rejects(acceptLossOn(w.disk, true), /Nothing was changed/)
  t.ok(w.disk.exists(log.damage.losses.path))
})

t.test('after a crash, all three tell a torn write from damage in unsynced records', async (t) => {
  const file = fileOf(0)
  const change = (edit: (bytes: Buffer) => Buffer) => (disk: MemoryDisk) => disk.tamper(file, edit(disk.peek(file)))
  const cases: Record<string, [(disk: MemoryDisk) => void, string]> = {
    'a part of the header': [change((bytes) => bytes.subarray(0, 430)), 'torn'],
    'a part of the batch': [change((bytes) => bytes.subarray(0, 550)), 'torn'],
    'zeros for the batch': [change((bytes) => bytes.fill(0, 400)), 'torn'],
    'zeros for its last sector': [change((bytes) => bytes.fill(0, 512)), 'torn'],
    'zeros for its first sector': [change((bytes) => bytes.fill(0, 400, 512)), 'torn'],
    'a greater length': [(disk) => flipBit(disk, file, 409), 'damaged'],
    'a lesser length': [change((bytes) => bytes.fill(100, 411, 412)), 'damaged'],
    'the magic': [change((bytes) => bytes.fill(6, 416, 417)), 'damaged'],
    'a value': [(disk) => flipBit(disk, file, 590), 'damaged'],
    'other bytes': [change((bytes) => bytes.fill(0xab, 400)), 'damaged'],
  }
  for (const [name, [damage, unsynced]] of Object.entries(cases))
    for (const recoveryPoint of [0, 3]) {
      const w = new LogWorld()
      for (let i = 0; i < 3; i++) w.append(batchOf(200))
      await w.log.close()
      const { environment, disk } = w
      for (const [kind, offset] of Object.entries({ 'recovery-point': recoveryPoint, replication: 3 }))
        disk.replaceFile(`/data/${kind}-offset-checkpoint`, encodeOffsetCheckpoint(withChecksum([{ ...END, offset }])))
      damage(disk)
      const verified = spansIn([...findProblems(environment, DIR)].map(({ problem }) => problem))
      const accepted = await namedByAcceptLoss(disk)
      const log = w.open({ lastWriter: 'us', clean: false, recoveryPoint, highWatermark: 3 })
      t.match(log, { logEndOffset: 2, wasIncomplete: true })
      const reason = recoveryPoint === 0 ? unsynced : 'damaged'
      const lost = reason === 'damaged' ? ['2-2'] : []
      const reasons = w.environment.setAside.list().map((entry) => entry.reason)
      t.strictSame([reasons, verified, accepted], [[reason], lost, lost], `${name}, synced to ${recoveryPoint}`)
    }
})

t.test('the zero with which a batch ends is no sign of a torn write', async (t) => {
  const w = new LogWorld()
  w.append(batchOf(513))
  await w.log.close()
  flipBit(w.disk, fileOf(0), 300)
  w.open({ lastWriter: 'us', clean: false, recoveryPoint: 0, highWatermark: 1 })
  t.match(w.environment.setAside.list(), [{ reason: 'damaged' }])
})

t.test('all three end a log at a torn segment that was never synced, and call any other hole damage', async (t) => {
  const file = fileOf(4)
  const change = (edit: (bytes: Buffer) => Buffer) => (disk: MemoryDisk) => disk.tamper(file, edit(disk.peek(file)))
  const cases: Record<string, [(disk: MemoryDisk) => void, number, string, boolean]> = {
    'a part of a batch': [change((bytes) => bytes.subarray(0, 250)), 6, '6-7', true],
    'whole batches': [change((bytes) => bytes.subarray(0, 200)), 6, '6-7', true],
    'all bytes': [change((bytes) => bytes.subarray(0, 0)), 4, '4-7', true],
    'zeros for the last batches': [change((bytes) => bytes.fill(0, 200)), 6, '6-7', true],
    'the last value': [(disk) => flipBit(disk, file, 390), 7, '7-7', false],
    'an earlier value': [(disk) => flipBit(disk, file, 190), 5, '5-5', false],
  }
  for (const [name, [damage, end, span, looksTorn]] of Object.entries(cases))
    for (const state of ['unsynced', 'synced', 'outdated mark']) {
      const w = new LogWorld({ 'internal.segment.bytes': 400 })
      const { environment, disk } = w
      for (let i = 0; i < 14; i++) w.append(batchOf(100))
      if (state !== 'unsynced') await w.log.flush()
      w.log.abandon()
      if (state === 'outdated mark') disk.replaceFile(`${DIR}/unsynced-segment-4`, '')
      const recoveryPoint = state === 'outdated mark' ? 12 : 0
      for (const [kind, offset] of Object.entries({ 'recovery-point': recoveryPoint, replication: 14 }))
        disk.replaceFile(`/data/${kind}-offset-checkpoint`, encodeOffsetCheckpoint(withChecksum([{ ...END, offset }])))
      damage(disk)
      const problems = [...findProblems(environment, DIR)].map(({ problem }) => problem)
      const printed: string[] = []
      const [verified, accepted] = [spansIn(problems), await namedByAcceptLoss(disk, printed)]
      const log = w.open({ lastWriter: 'us', clean: false, recoveryPoint, highWatermark: 14 })
      await log.repair.examineBelow(log.logEndOffset)
      const isTorn = looksTorn && state === 'unsynced'
      const expected = isTorn ? [] : [span]
      t.same([spans(log.damage.ranges), verified, accepted], [expected, expected, expected], `${name}, ${state}`)
      t.equal(log.logEndOffset, isTorn ? end : 14)
      const kept = environment.setAside.list().filter(({ start }) => start >= 8)
      t.same(
        kept.map(({ reason, start, bytes }) => `${reason} ${start}: ${bytes}`),
        isTorn ? ['torn 12: 200', 'torn 8: 400'] : [],
      )
      const tears = [problems, printed].map((lines) => lines.filter((line) => line.includes(`log at offset ${end};`)))
      t.same(
        tears.map(({ length }) => length),
        isTorn ? [2, 1] : [0, 0],
      )
      t.notOk(environment.setAside.list().some(({ start, end }) => start < 8 && end > 8))
      await log.flush()
      disk.crash('synced')
      t.notMatch(Object.keys(w.files()).join(), /unsynced/)
    }
})

t.test('a segment that a kill has left unsynced stays marked until the next start has synced it', async (t) => {
  const w = new LogWorld({ 'internal.segment.bytes': 400 })
  for (let i = 0; i < 10; i++) w.append(batchOf(100))
  w.reopenUnclean().abandon()
  w.disk.tamper(fileOf(4), w.disk.peek(fileOf(4)).subarray(0, 250))
  t.match(w.open(), { logEndOffset: 6, damage: { found: 0 } })
})

t.test(
  'a torn segment costs no later one if its records were deleted, the disk is full, or its mark may be outdated',
  (t) => {
    for (const [facts, isFull, expected] of [
      [{ logStartOffset: 8 }, false, []],
      [{}, true, ['6-7']],
      [{ lastWriter: 'others' }, false, ['6-7']],
    ] as const) {
      const w = new LogWorld({ 'internal.segment.bytes': 400 })
      for (let i = 0; i < 14; i++) w.append(batchOf(100))
      w.disk.tamper(fileOf(4), w.disk.peek(fileOf(4)).subarray(0, 250))
      if (isFull) w.disk.capacityBytes = w.disk.usedBytes + 4096
      const log = w.reopenUnclean(facts)
      t.same([log.logEndOffset, spans(log.damage.ranges)], [14, expected])
    }
    t.end()
  },
)

t.test('the segments behind a tear stay if a disk with free bytes refuses to set them aside', (t) => {
  const w = new LogWorld({ 'internal.segment.bytes': 400 })
  for (let i = 0; i < 14; i++) w.append(batchOf(100))
  w.disk.tamper(fileOf(4), w.disk.peek(fileOf(4)).subarray(0, 250))
  w.disk.hook = ({ path }) => (path.includes('set-aside') ? new DiskError('ENOSPC', 'no inodes') : undefined)
  t.throws(() => w.reopenUnclean(), /no room to set aside/)
  t.same([w.disk.peek(fileOf(8)).length, w.disk.peek(fileOf(12)).length], [400, 200])
  w.disk.hook = undefined
  t.equal(w.open().logEndOffset, 6)
  t.end()
})

t.test('after a kill, no flipped bit in the list of gaps costs the last batch of a follower', async (t) => {
  const w = new LogWorld()
  for (const baseOffset of [0, 1, 2, 7])
    w.log.appendAsFollower(batchOf(100, { baseOffset, leaderEpoch: 0 }), { leaderEpoch: 0 })
  await w.log.flush()
  const file = `${DIR}/segment-gap-checkpoint`
  const ends = Array.from({ length: 8 * w.disk.peek(file).length }, (_, bit) => {
    const disk = w.disk.copy()
    flipBit(disk, file, bit >> 3, bit & 7)
    return new LogWorld({}, { disk, lastWriter: 'us', highWatermark: 3 }).log.logEndOffset
  })
  t.same([...new Set(ends)], [8])
})

t.test('a compacted segment that an interrupted truncation leaves at the end keeps its last batch', async (t) => {
  for (const witness of ['snapshot', 'compaction']) {
    const w = await closedLog()
    const bytes = w.disk.peek(fileOf(8))
    w.disk.tamper(fileOf(8), Buffer.concat([bytes.subarray(0, 200), bytes.subarray(300)]))
    w.disk.tamper(
      `${DIR}/segment-gap-checkpoint`,
      Buffer.from(SIDE_FILES.gaps.encode({ gaps: [{ start: 12, end: 12 }], isVerified: true })),
    )
    w.disk.lose(fileOf(12))
    if (witness === 'compaction') w.disk.lose(segmentFile(DIR, 12, '.snapshot'))
    const log = w.open({ clean: false, lastWriter: 'us', compactedTo: witness === 'compaction' ? 12 : 8 })
    t.same([log.logEndOffset, w.environment.setAside.list()], [12, []], witness)
  }
})

t.test('a snapshot exposes a raised base offset of the last batch, also below the end of a compaction', async (t) => {
  const w = await closedLog()
  const bytes = Buffer.from(w.disk.peek(fileOf(8)))
  bytes.writeBigInt64BE(27n, 300)
  w.disk.tamper(fileOf(8), bytes)
  const gaps = SIDE_FILES.gaps.encode({ gaps: [{ start: 100, end: 100 }], isVerified: true })
  w.disk.tamper(`${DIR}/segment-gap-checkpoint`, Buffer.from(gaps))
  w.disk.lose(fileOf(12))
  t.ok(w.open({ clean: false, lastWriter: 'us', compactedTo: 100 }).logEndOffset <= 12)
})

t.test('without a list of gaps, the high watermark still exposes a raised base offset of the last batch', async (t) => {
  const w = new LogWorld({ 'internal.segment.bytes': 400 })
  for (let i = 0; i < 7; i++) w.append(batchOf(100))
  await w.log.flush()
  w.disk.lose(`${DIR}/segment-gap-checkpoint`)
  flipBit(w.disk, fileOf(4), 205)
  t.match(w.reopenUnclean({ lastWriter: 'us', highWatermark: 7 }), { logEndOffset: 6 })
  t.match(w.environment.setAside.list(), [{ start: 6, end: 7, reason: 'damaged' }])
})

t.test('the header of a damaged batch exposes a raised base offset of the last batch behind it', async (t) => {
  const cases: [name: string, flips: number[], end: number][] = [
    ['records, and the last base offset', [190, 204], 5],
    ['records only', [190], 7],
    ['the header, and the last base offset by more than its bytes can hold', [116, 205], 5],
    ['the last offset delta', [126], 7],
    ['the count of records', [160], 7],
    ['records and their base offset', [107, 190], 7],
  ]
  for (const [name, flips, logEndOffset] of cases) {
    const w = new LogWorld({ 'internal.segment.bytes': 400 })
    for (let i = 0; i < 7; i++) w.append(batchOf(100))
    await w.log.flush()
    for (const at of flips) flipBit(w.disk, fileOf(4), at)
    t.match(w.reopenUnclean({ lastWriter: 'us' }), { logEndOffset }, name)
  }
})

t.test('the intact last batch stays behind a damaged batch that has more offsets than records', async (t) => {
  const w = new LogWorld()
  w.append(batchOf(100))
  const records = [{ offsetDelta: 999, timestamp: 1, key: null, value: null }]
  const compacted = buildBatch({ baseOffset: 1, leaderEpoch: 0, records })
  w.log.appendAsFollower(compacted, { leaderEpoch: 0 })
  t.equal(w.append(batchOf(100)).firstOffset, 1001)
  await w.log.flush()
  flipBit(w.disk, fileOf(0), 100 + compacted.length - 1)
  t.match(w.reopenUnclean({ lastWriter: 'us' }), { logEndOffset: 1002 })
})
