import t from 'tap'
import { BatchField, BatchView, writeBatchCrc } from '../../../../protocol/records/batch.ts'
import { buildMarker } from '../../../../protocol/records/control.ts'
import { AbortChecks } from '../../../../src/log/state/damage/abort-checks.ts'

t.test('the last markers of at most 100,000 producers are remembered', async (t) => {
  const bytes = buildMarker({ producerId: 0, producerEpoch: 0, isCommit: false, coordinatorEpoch: 0, timestamp: 0 })
  let offset = 0
  const markerOf = (producerId: number): BatchView => {
    bytes.writeInt32BE(producerId, BatchField.PRODUCER_ID + 4)
    writeBatchCrc(bytes, 0, bytes.length)
    const marker = BatchView.at(bytes)
    marker.setBaseOffset(offset++)
    return marker
  }
  const checks = new AbortChecks()
  const spanningItsLastMarker = () =>
    checks.check(markerOf(0), { producerId: 0, firstOffset: 0, lastOffset: offset - 1, lastStableOffset: 0 })
  for (let id = 0; id < 99_999; id++) checks.check(markerOf(id), undefined)
  t.match(spanningItsLastMarker(), /does not fit/)
  for (const id of [99_999, 100_000]) checks.check(markerOf(id), undefined)
  t.equal(spanningItsLastMarker(), undefined)
})
