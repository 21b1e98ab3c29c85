import t from 'tap'
import { BatchView } from '../../../../protocol/records/batch.ts'
import { buildBatch } from '../../../../protocol/records/build.ts'
import { readRecords } from '../../../../protocol/records/record.ts'
import { LogWorld, NOW_MS } from '../../world.ts'

/** Compacts one batch of these keys, and returns the offsets that are left. */
async function compacted(w: LogWorld, keys: (string | null)[], value: Buffer | null): Promise<number[]> {
  const { log, slices } = w
  const records = keys.map((key) => ({ timestamp: NOW_MS, key: key === null ? null : Buffer.from(key), value }))
  w.append(buildBatch({ records }))
  log.highWatermark = log.logEndOffset
  log.roll()
  await log.flush()
  const resources = { slices, maxKeyBytes: 1e6, loadFactor: 0.9, maxBytesPerSecond: Number.MAX_VALUE }
  await log.compaction.run(log.compaction.plan(), resources)
  return [...log.batches()].flatMap((bytes) => [...readRecords(BatchView.at(bytes))].map(({ offset }) => offset))
}

t.test('a batch of more than 65,536 records keeps the newest of each key', async (t) => {
  const keys = ['a', ...Array(2 ** 16).fill('b'), 'c', 'b']
  t.same(await compacted(new LogWorld(), keys, Buffer.alloc(0)), [0, 2 ** 16 + 1, 2 ** 16 + 2])
})

t.test('a batch that has no room for its delete horizon stays whole, also with a record without a key', async (t) => {
  const keys = [null, ...'abcdefg', '']
  const cramped = new LogWorld()
  Object.assign(cramped.environment, { limits: { maxSegmentBytes: 140 } })
  const warnings = t.capture(cramped.environment.logger, 'warn')
  t.same(await compacted(cramped, keys, null), [0, 1, 2, 3, 4, 5, 6, 7, 8])
  t.same(warnings.args(), [], 'the empty key has not replaced that record')
  t.same(await compacted(new LogWorld(), keys, null), [1, 2, 3, 4, 5, 6, 7, 8])
})
