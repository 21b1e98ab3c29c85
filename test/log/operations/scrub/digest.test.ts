import t from 'tap'
import { ErrorCode } from '../../../../protocol/errors.ts'
import { BatchField, BatchView } from '../../../../protocol/records/batch.ts'
import { buildMessageSet } from '../../../../protocol/records/legacy.ts'
import { digestOf, fingerprintOf } from '../../../../src/log/operations/scrub/digest.ts'
import { filler } from '../../../../src/log/state/damage/copies.ts'
import { batch, flipBit, holesOf, LogWorld, threeSegments } from '../../world.ts'

t.test('only a batch that compaction cannot have changed is compared with other replicas', async (t) => {
  const { log } = new LogWorld()
  const legacy = buildMessageSet({ magic: 1, records: [{ offset: 0, timestamp: 0, key: null, value: null }] })
  const all = [batch({ count: 2 }), batch({ count: 2, lastOffsetDelta: 2 }), legacy, filler(0, 2, 0).bytes]
  t.same(
    all.map((bytes) => fingerprintOf(BatchView.at(bytes), log).kind),
    ['records', 'compacted', 'compacted', 'filler'],
  )
})

t.test('a range with a damaged header has no digest, and the damage is listed', async (t) => {
  const { log, disk } = await threeSegments()
  flipBit(disk, log.segments[1]!.path, 200 + BatchField.MAGIC, 6)
  await t.rejects(digestOf(log, { start: 0, end: 9 }), { code: ErrorCode.CORRUPT_MESSAGE })
  t.same(holesOf(log), [{ from: 4, to: 5 }])
  for (const range of [
    { start: 0, end: 4 },
    { start: 5, end: 9 },
  ])
    t.match(await digestOf(log, range), { ...range, isCompacted: false })
})
