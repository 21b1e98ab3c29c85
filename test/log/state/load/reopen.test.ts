import assert from 'node:assert/strict'
import * as fc from 'fast-check'
import t from 'tap'
import { buildMarker } from '../../../../protocol/records/control.ts'
import { DiskError } from '../../../../src/base/disk.ts'
import { batch, LogWorld, NOW_MS } from '../../world.ts'

const step = fc.record({
  kind: fc.constantFrom(
    'send',
    'send',
    'send',
    'abort',
    'abort',
    'commit',
    'roll',
    'elect',
    'stop',
    'kill',
    'lose index',
  ),
  producerId: fc.nat(1),
})

/** All that a log derives from its records. */
const derived = ({ log }: LogWorld) => ({
  end: log.logEndOffset,
  epochs: log.epochs.entries,
  aborted: log.segments.map((segment) =>
    segment.txnIndex.entries().map((one) => [one.producerId, one.firstOffset, one.lastOffset, one.lastStableOffset]),
  ),
  newest: log.segments.flatMap((segment) => (segment.sizeBytes > 0 ? segment.largestTimestampMs : [])),
  producers: [...log.producers.producers.keys()].sort(),
  stable: log.lastStableOffset(),
})

t.test('a log that is stopped, killed or loses an index ends up like a log that kept running', async (t) => {
  const property = fc.property(fc.array(step, { minLength: 20, maxLength: 40 }), async (steps) => {
    const [steady, restarted] = [new LogWorld(), new LogWorld()]
    const sequences = [0, 0]
    let leaderEpoch = 0
    for (const [index, { kind, producerId }] of steps.entries()) {
      const header = { producerId, producerEpoch: 0, timestamp: NOW_MS + index }
      if (kind === 'elect') leaderEpoch++
      if (kind === 'stop') await restarted.reopenClean()
      if (kind === 'kill') restarted.reopenUnclean({ recoveryPoint: restarted.log.recoveryPoint })
      if (kind === 'lose index') {
        const { segments, logEndOffset } = restarted.log
        await restarted.log.close()
        const path = segments[index % segments.length]!.offsetIndex.path
        if (restarted.disk.exists(path)) restarted.disk.remove(path)
        restarted.open({ clean: true, recoveryPoint: logEndOffset })
      }
      for (const w of [steady, restarted]) {
        if (kind === 'send')
          w.append(batch({ ...header, baseSequence: sequences[producerId]!, isTransactional: true }), { leaderEpoch })
        if (kind === 'abort' || kind === 'commit')
          w.append(buildMarker({ ...header, isCommit: kind === 'commit', coordinatorEpoch: 0 }), {
            leaderEpoch,
            origin: 'coordinator',
          })
        if (kind === 'roll' && w.log.segments.at(-1)!.sizeBytes > 0) w.log.roll()
        w.log.highWatermark = w.log.logEndOffset
        await w.time.settle()
      }
      if (kind === 'send') sequences[producerId]!++
      assert.deepEqual(derived(restarted), derived(steady))
    }
  })
  await t.resolves(fc.assert(property, { numRuns: 15 }))
})

const snapshotsOf = (w: LogWorld) =>
  Object.keys(w.files()).flatMap((name) => (name.endsWith('.snapshot') ? Number.parseInt(name, 10) : []))

function withProducer(): LogWorld {
  const w = new LogWorld()
  for (const baseSequence of [0, 1, 2]) w.append(batch({ producerId: 1, producerEpoch: 0, baseSequence }))
  return w
}

t.test('a truncation leaves a snapshot of the producers at the new end', async (t) => {
  const w = withProducer()
  await w.log.truncate({ kind: 'cut', to: 2 })
  t.strictSame(snapshotsOf(w), [2])
})

t.test('a recovery on a full disk leaves no incomplete snapshot of the producers', async (t) => {
  const w = withProducer()
  w.disk.hook = ({ kind, path }) =>
    kind === 'write' && path.includes('.snapshot') ? new DiskError('ENOSPC', 'full') : undefined
  t.equal(w.reopenUnclean().logEndOffset, 3)
  t.strictSame(snapshotsOf(w), [])
})

t.test('a copy that replaces a log inherits its offsets, and a leader epoch that has no records yet', async (t) => {
  const [{ log }, { log: copy }] = [withProducer(), withProducer()]
  log.assignEpoch(4, 3)
  log.highWatermark = 2
  log.advanceLogStart(1)
  copy.inherit(log)
  t.strictSame([copy.logStartOffset, copy.highWatermark, copy.epochs.entries], [1, 2, log.epochs.entries])
})

t.test('a recovery writes the snapshots that are missing at the starts of segments', async (t) => {
  const w = withProducer()
  w.log.roll()
  w.append(batch())
  await w.log.flush()
  for (const path of w.disk.paths()) if (path.endsWith('.snapshot')) w.disk.remove(path)
  w.reopenUnclean({ recoveryPoint: 0 })
  t.strictSame(snapshotsOf(w), [3, 4])
})
