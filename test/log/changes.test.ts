import t from 'tap'
import { ErrorCode } from '../../protocol/errors.ts'
import { takeMark } from '../../src/log/changes.ts'
import type { Log } from '../../src/log/log.ts'
import { batch, cutAtOnce, LogWorld, threeSegments } from './world.ts'

t.test('a mark shows a change only for the segments that it concerns', async (t) => {
  const w = await threeSegments()
  const [mark, segments] = [takeMark(), [...w.log.segments]]
  const seen = () => [w.log.wasCutSince(mark), segments.map((segment) => segment.hasChangedSince(mark))]
  w.append(batch())
  w.log.removeOldest(1)
  cutAtOnce(w.log, 10)
  t.same(seen(), [false, [true, false, false]])
  cutAtOnce(w.log, 7)
  t.same(seen(), [true, [true, false, true]])
  t.notOk(w.log.wasCutSince(takeMark()))
})

t.test("after a move, a mark shows the cuts of the original log, and not the copy's", async (t) => {
  const [original, copy] = [await threeSegments(), await threeSegments()]
  const marks = [original, copy].map(({ log }) => {
    const mark = takeMark()
    cutAtOnce(log, 7)
    return mark
  })
  copy.log.inherit(original.log)
  t.same(
    marks.map((mark) => copy.log.wasCutSince(mark)),
    [true, false],
  )
})

t.test('a read of a range fails only if one of its own segments changes', async (t) => {
  const readDuring = async (change: (log: Log) => unknown) => {
    const { log } = await threeSegments()
    const reading = log.repair.readIntact({ start: 3, end: 6 }, function* (segment) {
      yield* segment.locate(4)
    })
    change(log)
    await reading
  }
  await t.resolves(readDuring((log) => log.removeOldest(1)))
  await t.resolves(readDuring((log) => cutAtOnce(log, 7)))
  await t.rejects(
    readDuring((log) => cutAtOnce(log, 5)),
    { code: ErrorCode.OPERATION_NOT_ATTEMPTED },
  )
})

t.test('a truncation does not rewind producers whose batches were committed at any of its steps', async (t) => {
  const outcomes = new Set<string>()
  for (let steps = 0; steps < 12; steps++) {
    const w = new LogWorld()
    for (let baseSequence = 0; baseSequence < 5; baseSequence++)
      w.append(batch({ producerId: 7, producerEpoch: 0, baseSequence }))
    const truncating = w.log.truncate({ kind: 'cut', to: 2 })
    for (let awaits = 0; awaits < 4 * steps; awaits++) await undefined
    w.log.highWatermark = 4
    outcomes.add([await truncating, w.log.logEndOffset, w.log.producers.producers.get(7)?.lastSequence].join())
  }
  t.same([...outcomes].sort(), ['false,5,4', 'true,2,1'])
})
