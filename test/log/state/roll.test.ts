import t from 'tap'
import { BatchView } from '../../../protocol/records/batch.ts'
import { batchOf, LogWorld } from '../world.ts'

t.test(
  'if the batches of one fetch exceed the segment size, a follower stores them together in one oversized segment',
  async (t) => {
    const { log } = new LogWorld({ 'internal.segment.bytes': 1500 })
    const fetch = (...sizes: number[]) => {
      const batches = sizes.map((bytes) => BatchView.at(batchOf(bytes)))
      let offset = log.logEndOffset
      for (const batch of batches) {
        batch.setBaseOffset(offset)
        batch.setPartitionLeaderEpoch(0)
        offset = batch.nextOffset
      }
      log.appendAsFollower(Buffer.concat(batches.map(({ bytes }) => bytes)), { leaderEpoch: 0 })
      log.write()
    }
    fetch(1502)
    fetch(800, 800)
    fetch(300)
    t.same(
      log.segments.map(({ sizeBytes }) => sizeBytes),
      [1502, 1600, 300],
    )
  },
)
