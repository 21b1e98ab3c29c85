import t from 'tap'
import { BatchView } from '../../../../protocol/records/batch.ts'
import { flipBit, holesOf, offsetsIn, threeSegments } from '../../world.ts'

t.test('a repair that outlasts a tombstone on the other replica brings no deleted value back', async (t) => {
  const w = await threeSegments({ 'cleanup.policy': ['compact'], 'delete.retention.ms': 1000 })
  const { log } = w
  const [value, tombstone] = [1, 4]
  let theirs = [...log.batches()].map((bytes) => BatchView.at(Buffer.from(bytes)))
  flipBit(w.disk, log.segments[1]!.path, 100)
  await t.rejects(async () => log.read({ offset: 3, maxBytes: 200, upTo: 9, minOneBatch: true }))
  let lateMs = 0
  const { clock } = w.environment
  const monotonicMs = clock.monotonicMs.bind(clock)
  t.capture(clock, 'monotonicMs', () => monotonicMs() + lateMs)
  const read = async (offset: number, end: number) => {
    if (offset === 3) {
      lateMs = 1000
      theirs = theirs.filter(({ baseOffset }) => baseOffset !== value && baseOffset !== tombstone)
    }
    return { batches: theirs.filter(({ baseOffset }) => offset <= baseOffset && baseOffset < end), next: end }
  }
  await log.repair.run({ read, readReference: read }, log.damage.ranges)
  t.same([offsetsIn(log), holesOf(log)], [[0, 2, 3, 5, 6, 7, 8], []])
})
