import t from 'tap'
import { ErrorCode } from '../../../../protocol/errors.ts'
import { buildMarker } from '../../../../protocol/records/control.ts'
import { DiskError } from '../../../../src/base/disk.ts'
import { CompactionCancelled } from '../../../../src/log/operations/compact/batch-reader.ts'
import type { MemoryDisk } from '../../../../src/testing/memory-disk.ts'
import { batch, cutAtOnce, DIR, denyReads, flipBit, LogWorld, NOW_MS } from '../../world.ts'

const FILE = `${DIR}/00000000000000000000.txnindex`
const ABORTED = [{ producerId: 1, firstOffset: 1 }]
const RETRIABLE = { code: ErrorCode.KAFKA_STORAGE_ERROR }
const DAMAGES = {
  flipped: (disk: MemoryDisk) => flipBit(disk, FILE, 9),
  unreadable: (disk: MemoryDisk) => disk.failReads(FILE, { start: 0, end: 1 }),
  lost: (disk: MemoryDisk) => disk.lose(FILE),
}

/** Returns a log with a record and an aborted update of its key. The index has left the memory before the damage. */
async function damaged(damage = DAMAGES.flipped, segment = 'closed'): Promise<LogWorld> {
  const w = new LogWorld({ 'cleanup.policy': ['compact'] })
  const producer = { producerId: 1, producerEpoch: 0 }
  w.append(batch())
  w.append(batch({ ...producer, baseSequence: 0, isTransactional: true }))
  w.append(buildMarker({ ...producer, isCommit: false, coordinatorEpoch: 0, timestamp: NOW_MS }), {
    origin: 'coordinator',
  })
  if (segment === 'closed') w.log.roll()
  await w.reopenClean({ highWatermark: 3, recoveryPoint: 3 })
  w.log.segments[0]!.txnIndex.release()
  damage(w.disk)
  return w
}

const aborted = async ({ log }: LogWorld) =>
  (await log.read({ offset: 0, maxBytes: 1000, upTo: 3, minOneBatch: true, isolated: true })).abortedTransactions

t.test('a read that meets a damaged transaction index has it rebuilt', async (t) => {
  for (const [name, damage] of Object.entries(DAMAGES)) {
    for (const segment of ['closed', 'active']) {
      const w = await damaged(damage, segment)
      await t.rejects(aborted(w), RETRIABLE)
      await w.time.run(100)
      t.same(await aborted(w).catch(String), ABORTED, `${name}, ${segment}`)
    }
  }
})

t.test('a compaction that meets a damaged transaction index is cancelled, and the next one succeeds', async (t) => {
  const w = await damaged()
  const resources = { slices: w.slices, maxKeyBytes: 1e6, loadFactor: 0.9, maxBytesPerSecond: Number.MAX_VALUE }
  const compact = () => w.log.compaction.run(w.log.compaction.plan(), resources)
  await t.rejects(compact(), CompactionCancelled)
  await w.time.run(100)
  t.same(await aborted(w), ABORTED)
  await compact()
  t.equal(w.log.compactedTo, 3)
})

t.test('a rebuild that has failed is repeated by a read after a minute', async (t) => {
  const w = await damaged()
  const { calls } = t.capture(w.log.repair, 'rewrite', w.log.repair.rewrite)
  w.disk.hook = ({ kind }) => (kind === 'write' ? new DiskError('ENOSPC', 'no space') : undefined)
  for (const waitMs of [100, 60_000, 100]) {
    await Promise.all([t.rejects(aborted(w), RETRIABLE), t.rejects(aborted(w), RETRIABLE)])
    await w.time.run(waitMs)
    w.disk.hook = undefined
  }
  t.same([calls.length, await aborted(w)], [2, ABORTED])
})

function abortAnother(w: LogWorld): void {
  const producer = { producerId: 2, producerEpoch: 0 }
  w.append(batch({ ...producer, baseSequence: 0, isTransactional: true }))
  w.append(buildMarker({ ...producer, isCommit: false, coordinatorEpoch: 0, timestamp: NOW_MS }), {
    origin: 'coordinator',
  })
}

const CHANGES = {
  'an abort': { change: abortAnother, producerIds: [1, 2] },
  'a cut': { change: (w: LogWorld) => cutAtOnce(w.log, 2), producerIds: [] },
}
const REBUILDS = {
  read: (w: LogWorld) => aborted(w).catch(() => w.time.run(100)),
  start: (w: LogWorld) => w.reopenClean(),
  kill: (w: LogWorld) => w.reopenUnclean(),
}

for (const [what, { change, producerIds }] of Object.entries(CHANGES))
  t.test(
    `${what} that meets a damaged transaction index leaves the log online, and the index is rebuilt`,
    async (t) => {
      for (const [name, damage] of Object.entries(DAMAGES))
        for (const [after, rebuild] of Object.entries(REBUILDS)) {
          const w = await damaged(damage, 'active')
          change(w)
          await rebuild(w)
          const found = w.log.segments.flatMap(({ txnIndex }) => txnIndex.entries()).map(({ producerId }) => producerId)
          t.same([w.log.failure, found], [undefined, producerIds], `${name}, after a ${after}`)
        }
    },
  )

t.test('a transaction index that may not be opened is not rebuilt', async (t) => {
  const w = await damaged((disk) => denyReads(disk, /txnindex$/))
  const warnings = t.capture(w.environment.logger, 'warn')
  await t.rejects(aborted(w), { code: 'EACCES' })
  t.same(warnings.args(), [])
})

t.test('the rebuild of a transaction index is left to the repair of damaged records in its segment', async (t) => {
  const w = await damaged()
  const segment = w.log.segments[0]!
  flipBit(w.disk, segment.path, segment.sizeBytes - 1)
  await w.log.repair.examine(segment)
  const rewrites = t.capture(w.log.repair, 'rewrite', w.log.repair.rewrite)
  t.throws(() => [...w.log.aborts.from(segment, 0)], RETRIABLE)
  t.equal(rewrites().length, 0)
})

t.test('a rebuild ends quietly if its log is closed', async (t) => {
  const w = await damaged()
  const warnings = t.capture(w.environment.logger, 'warn')
  t.throws(() => [...w.log.aborts.from(w.log.segments[0]!, 0)], RETRIABLE)
  w.log.abandon()
  await w.time.run(100)
  t.match(warnings.args(), [[/^rebuilding/, {}]])
})
