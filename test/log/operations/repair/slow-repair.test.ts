import t, { type Test } from 'tap'
import { ErrorCode, ProtocolError } from '../../../../protocol/errors.ts'
import { BatchView } from '../../../../protocol/records/batch.ts'
import { flipBit, holesOf, offsetsIn, threeSegments } from '../../world.ts'

const [VALUE, TOMBSTONE] = [1, 7]

/** Repairs the middle segment from a replica that stalls at the last one, and meanwhile removes a tombstone. */
async function repairedSlowly(t: Test, readsAfterStall: number) {
  const w = await threeSegments({ 'cleanup.policy': ['compact'], 'delete.retention.ms': 1000 })
  const { log } = w
  let theirs = [...log.batches()].map((bytes) => BatchView.at(Buffer.from(bytes)))
  flipBit(w.disk, log.segments[1]!.path, 100)
  await t.rejects(async () => log.read({ offset: 3, maxBytes: 200, upTo: 9, minOneBatch: true }))
  let [lateMs, left] = [0, readsAfterStall]
  const { clock } = w.environment
  const monotonicMs = clock.monotonicMs.bind(clock)
  t.capture(clock, 'monotonicMs', () => monotonicMs() + lateMs)
  const read = async (offset: number, end: number) => {
    if (lateMs > 0 && left-- === 0) throw new ProtocolError(ErrorCode.REPLICA_NOT_AVAILABLE)
    if (offset === 6) {
      lateMs = 1000
      theirs = theirs.filter(({ baseOffset }) => baseOffset !== VALUE && baseOffset !== TOMBSTONE)
    }
    return { batches: theirs.filter(({ baseOffset }) => offset <= baseOffset && baseOffset < end), next: end }
  }
  const repair = log.repair.run({ read, readReference: read }, log.damage.ranges)
  return { log, repair }
}

t.test('a repair that outlasts a tombstone on the other replica brings no deleted value back', async (t) => {
  const { log, repair } = await repairedSlowly(t, Number.POSITIVE_INFINITY)
  await repair
  t.same([offsetsIn(log), holesOf(log)], [[0, 2, 3, 4, 5, 6, 8], []])
})

t.test('if that replica stops answering, the damage stays, so that the repair begins again', async (t) => {
  for (const reads of [0, 1, 2]) {
    const { log, repair } = await repairedSlowly(t, reads)
    await t.rejects(repair, { code: ErrorCode.REPLICA_NOT_AVAILABLE })
    t.same(holesOf(log), [{ from: 3, to: 4 }])
  }
})
