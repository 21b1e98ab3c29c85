import t from 'tap'
import { BatchView } from '../../../../protocol/records/batch.ts'
import { buildBatch } from '../../../../protocol/records/build.ts'
import { buildControlBatch, ControlType } from '../../../../protocol/records/control.ts'
import { TransactionTracker } from '../../../../src/log/operations/compact/transaction-tracker.ts'

t.test('compaction reads aborted transactions only until no later one can include its batch', async (t) => {
  const aborted = [
    { producerId: 2, firstOffset: 1, lastOffset: 2, lastStableOffset: 0 },
    { producerId: 1, firstOffset: 0, lastOffset: 3, lastStableOffset: 4 },
    { producerId: 3, firstOffset: 4, lastOffset: 5, lastStableOffset: 6 },
  ].values()
  const records = [{ timestamp: 0, key: null, value: null }]
  const first = buildBatch({ producerId: 1, producerEpoch: 0, baseSequence: 0, isTransactional: true, records })
  t.ok(new TransactionTracker(aborted).canDiscard(BatchView.at(first)))
  t.match([...aborted], [{ producerId: 3 }])
})

t.test('compaction keeps a control batch that is no transaction marker', async (t) => {
  const control = buildControlBatch({
    timestamp: 0,
    records: [{ type: ControlType.LEADER_CHANGE, value: Buffer.alloc(8) }],
  })
  t.notOk(new TransactionTracker([].values()).canDiscard(BatchView.at(control)))
})
