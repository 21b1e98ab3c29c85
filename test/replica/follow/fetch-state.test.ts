import t from 'tap'
import { FetchState } from '../../../src/replica/follow/fetch-state.ts'
import { batch, World } from '../world.ts'

t.test('the fetch offset stays at the log end offset if the first batch of an empty log is not appended', async (t) => {
  const w = await World.start()
  w.createTopic('t', { replicas: [1, 2], leader: 2 })
  const partition = w.partition('t')
  partition.restartAt(6)
  const state = new FetchState(partition)
  t.equal(state.append(batch(['a', 'b'], { baseOffset: 5, leaderEpoch: 1 })), false)
  t.equal(state.fetchOffset, partition.log.logEndOffset)
  t.equal(state.append(batch(['a', 'b'], { baseOffset: 5, leaderEpoch: 0 })), true)
  t.strictSame([state.fetchOffset, state.lastFetchedEpoch], [7, 0])
})
