// All jobs of one log run at once, on a disk that is slow and in slices that end early.
import assert from 'node:assert/strict'
import t from 'tap'
import { ErrorCode, ProtocolError } from '../../../protocol/errors.ts'
import { Slices } from '../../../src/base/scheduling/slices.ts'
import { pause } from '../../../src/base/time.ts'
import { takeMark } from '../../../src/log/changes.ts'
import type { Log } from '../../../src/log/log.ts'
import { CompactionCancelled } from '../../../src/log/operations/compact/batch-reader.ts'
import { scrubLog } from '../../../src/log/operations/scrub/log-scrub.ts'
import { ScrubPace } from '../../../src/log/operations/scrub/pace.ts'
import { isCompacted } from '../../../src/log/topic-config.ts'
import { FutureReplica } from '../../../src/replica/move/future-replica.ts'
import { seedsFor } from '../../property-seed.ts'
import { BusyLog } from './busy-log.ts'

const LIVES = 3
const LIFE_MS = 1500
const MAX_MOVE_STEPS = 2000

type Job = (busy: BusyLog) => unknown

async function replicate(busy: BusyLog): Promise<void> {
  const { log, random } = busy
  const { highWatermark, logEndOffset } = log
  if (random.below(100) === 0) return busy.truncate({ kind: 'restart', at: logEndOffset + busy.between(4, 9) })
  if (random.below(15) === 0) {
    await busy.truncate({ kind: 'cut', to: busy.between(highWatermark, logEndOffset) })
    return assert(log.logEndOffset >= highWatermark, 'a truncation has cut committed records')
  }
  if (random.below(8) === 0) log.highWatermark = logEndOffset
  busy.append()
}

function deleteRecords(busy: BusyLog): void {
  busy.log.advanceLogStart(busy.between(busy.log.logStartOffset, busy.log.highWatermark))
}

async function applyRetention(busy: BusyLog): Promise<void> {
  const { log, model } = busy
  await log.repair.readDoubtfulAge()
  const [, expected] = await model.during(log, () => {})
  log.applyRetention(busy.between(1, 5))
  expected.checkExpired(log.logStartOffset, busy.nowMs - log.config['retention.ms'])
}

async function compact({ log, partition, environment }: BusyLog): Promise<void> {
  if (!isCompacted(log.config)) return
  await log.compaction.prepare()
  const plan = log.compaction.plan()
  // The cleaner leaves a log alone while it moves.
  if (plan.dirtyRatio === 0 || partition.future !== undefined) return
  const limits = { maxKeyBytes: 2 ** 16, loadFactor: 0.9, maxBytesPerSecond: Number.MAX_VALUE, backlogBytes: () => 0 }
  await log.compaction.run(plan, { ...limits, slices: new Slices(environment) }).catch((error: unknown) => {
    if (!(error instanceof CompactionCancelled)) throw error
  })
}

const scrub: Job = ({ log, environment, hasWrongIndex }) =>
  scrubLog(log, 0, {
    pace: new ScrubPace(environment),
    mend: (segment) => log.repair.rewrite(segment),
    onFlaw: (flaw) => assert(hasWrongIndex, `the scrubber reports ${JSON.stringify(flaw)}`),
    onProgress() {},
  })

/** A rewrite that meets another job fails, and its caller tries again. */
const rewrite: Job = ({ log, random }) =>
  log.segments.length > 1 &&
  log.repair.rewrite(random.pick(log.segments.slice(0, -1))).catch((error: unknown) => {
    if (!(error instanceof ProtocolError)) throw error
  })

async function read(busy: BusyLog): Promise<void> {
  const { log, model } = busy
  const mark = takeMark()
  const offset = busy.between(log.logStartOffset, log.logEndOffset)
  const options = { offset, maxBytes: busy.between(1, 800), upTo: log.logEndOffset, minOneBatch: true }
  try {
    const [{ records }, expected] = await model.during(log, () => log.read(options))
    expected.checkBatches(records, offset)
  } catch (error) {
    const mayBeGone = offset < log.logStartOffset || log.wasCutSince(mark)
    if (!mayBeGone || (error as ProtocolError).code !== ErrorCode.OFFSET_OUT_OF_RANGE) throw error
  }
}

async function search({ log, model, random, nowMs, hasWrongIndex }: BusyLog): Promise<void> {
  const near = model.records.filter(({ offset }) => offset >= log.logStartOffset - 8)
  const wanted = near.length === 0 ? nowMs : Math.max(0, random.pick(near).timestamp)
  const [found, expected] = await model.during(log, () => log.offsetForTimestamp(wanted))
  if (!hasWrongIndex) expected.checkSearch(found, wanted)
}

async function searchLargest({ log, model, hasWrongIndex }: BusyLog): Promise<void> {
  const [found, expected] = await model.during(log, () => log.maxTimestamp())
  if (!hasWrongIndex) expected.checkLargest(found)
}

/** Copies the log as a move to another directory does, and compares the copy once it could take over. */
async function move(busy: BusyLog): Promise<void> {
  const { partition, random, time, log } = busy
  const copy = busy.open(`/more/t-0.${random.bytes(16).toString('hex')}-future`)
  const future = new FutureReplica(partition, copy, undefined)
  partition.future = future
  log.compaction.cancel()
  for (let steps = 0; !future.isCaughtUp; steps++) {
    assert(steps < MAX_MOVE_STEPS, 'a move does not end')
    await pause(time, 1)
    await future.copy()
  }
  await compareAll(busy, copy)
  partition.future = undefined
  await copy.close()
  busy.disk.lose(copy.dir)
}

async function compareAll({ log, model }: BusyLog, copy: Log): Promise<void> {
  const [bytes, expected] = await model.during(log, () => [
    ...copy.batches(Math.max(copy.logStartOffset, log.logStartOffset)),
  ])
  expected.checkBatches(bytes, 0, Number.POSITIVE_INFINITY)
}

/** Each job with its longest pause. */
const JOBS: readonly (readonly [Job, number])[] = [
  [deleteRecords, 1000],
  [applyRetention, 200],
  [compact, 200],
  [({ log }) => log.flush(), 300],
  [({ log }) => log.roll(), 500],
  [scrub, 1000],
  [rewrite, 1000],
  [read, 60],
  [search, 60],
  [searchLargest, 100],
  [move, 800],
]

/** Replaces time indexes, which have no checksum, by ones that make their segments look old. */
function damageIndexes(busy: BusyLog): void {
  const { log, disk, random, nowMs } = busy
  for (const { timeIndex } of log.segments) {
    const entry = Buffer.alloc(12)
    entry.writeBigInt64BE(BigInt(nowMs - random.pick([10_000, 1_000_000])))
    if (disk.exists(timeIndex.path) && random.below(4) > 0) disk.tamper(timeIndex.path, entry)
  }
  busy.hasWrongIndex = true
}

async function live(busy: BusyLog): Promise<void> {
  const { random, time } = busy
  for (let life = 0; life < LIVES; life++) {
    const endMs = busy.nowMs + LIFE_MS
    const repeat = async ([job, pauseMs]: (typeof JOBS)[number]) => {
      for (let ms = random.below(pauseMs); busy.nowMs + ms < endMs; ms = random.below(pauseMs)) {
        await pause(time, ms)
        await job(busy)
      }
    }
    await Promise.all([repeat([replicate, 25]), ...JOBS.filter(() => random.below(5) > 0).map(repeat)])
    await compareAll(busy, busy.log)
    await busy.restart(() => {
      if (life === LIVES - 2) damageIndexes(busy)
    })
    // Retention also meets the segments before any other job has read them.
    for (let left = busy.log.segments.length; left > 0; left--) await applyRetention(busy)
  }
  await compareAll(busy, busy.log)
}

t.test('a log agrees with its model while all its jobs run at once', async (t) => {
  let givenUp = 0
  for (const seed of seedsFor(50)) {
    const busy = new BusyLog(seed)
    let outcome: unknown = new Error('a job does not end')
    live(busy).then(
      () => {
        outcome = undefined
      },
      (error: unknown) => {
        outcome = error
      },
    )
    await busy.time.run(60_000)
    t.error(outcome, `seed ${seed}`)
    givenUp += busy.givenUp
  }
  t.ok(givenUp > 0, 'some truncations were given up')
})
