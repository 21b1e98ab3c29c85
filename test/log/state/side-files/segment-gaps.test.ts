import t from 'tap'
import { batch, holesOf, LogWorld } from '../../world.ts'

t.test('after a kill, a follower keeps a gap of compaction wherever it lay in the fetched batches', async (t) => {
  for (const offsets of [[4], [0, 5], [0, 1, 6], [0, 1, 2, 7]]) {
    const w = new LogWorld()
    const fetched = offsets.map((baseOffset) => batch({ baseOffset, leaderEpoch: 0 }))
    w.log.appendAsFollower(Buffer.concat(fetched), { leaderEpoch: 0 })
    w.log.write()
    const log = w.reopenUnclean()
    t.same([log.logEndOffset, holesOf(log)], [offsets.at(-1)! + 1, []], offsets.join())
  }
})
