import t from 'tap'
import { batches } from '../../protocol/records/batch.ts'
import { encodeSnapshot } from '../../src/quorum/snapshot.ts'
import { topic } from './cluster.ts'

t.test('a snapshot without records has only its header and its footer', async (t) => {
  const offsetsOf = (records: ReturnType<typeof topic>[]) =>
    [...batches(encodeSnapshot({ records, voters: undefined, lastTimestamp: 0, nowMs: 0, epoch: 1 }))].map(
      ({ baseOffset }) => baseOffset,
    )
  t.strictSame(offsetsOf([]), [0, 1])
  t.strictSame(offsetsOf([topic('a'), topic('b')]), [0, 1, 3])
})
