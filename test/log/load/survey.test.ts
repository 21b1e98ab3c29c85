import t from 'tap'
import { encodeOffsetCheckpoint, withChecksum } from '../../../protocol/checkpoint/offset-checkpoint.ts'
import { segmentFile } from '../../../src/log/file-names.ts'
import { findProblems } from '../../../src/log/load/find-problems.ts'
import type { LogFacts } from '../../../src/log/load/log-facts.ts'
import { resolveConfig } from '../../../src/node/config/config.ts'
import { acceptStorageLoss } from '../../../src/node/storage/accept-storage-loss.ts'
import type { MemoryDisk } from '../../../src/testing/memory-disk.ts'
import { createMemorySystem } from '../../../src/testing/memory-system.ts'
import { batchOf, DIR, flipBit, LogWorld } from '../world.ts'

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
async function namedByAcceptLoss(disk: MemoryDisk): Promise<string[]> {
  const lines: string[] = []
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

t.test('segments of an earlier copy below the mark are set aside, until their topic is deleted', async (t) => {
  const w = await closedLog()
  w.disk.replaceFile(fileOf(0), batchOf(100))
  t.match(w.open(CLOSED), { logStartOffset: 4, wasIncomplete: false })
  const { setAside } = w.environment
  t.match(setAside.list(), [{ start: 0, end: 4, reason: 'outdated' }])
  setAside.removePrecautions((topic) => topic === 't')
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
