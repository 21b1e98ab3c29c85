import t from 'tap'
import { BatchView } from '../../../../protocol/records/batch.ts'
import { emptyBatchLike } from '../../../../protocol/records/build.ts'
import { buildMarker } from '../../../../protocol/records/control.ts'
import { batch, LogWorld, NOW_MS } from '../../world.ts'

t.test('a producer of which compaction has left only an empty marker may go on with any sequence', async (t) => {
  const w = new LogWorld()
  const producer = { producerId: 1, producerEpoch: 3 }
  const marker = buildMarker({ ...producer, isCommit: true, coordinatorEpoch: 0, timestamp: NOW_MS })
  w.log.appendAsFollower(emptyBatchLike(BatchView.at(marker)), { leaderEpoch: 0 })
  t.equal(w.append(batch({ ...producer, baseSequence: 7 })).firstOffset, 1)
})
