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

t.test('a log that ends within a fetched batch gives up its records only if the leader has deleted them', async (t) => {
  const w = await World.start()
  w.createTopic('t', { replicas: [1, 2], leader: 2 })
  const state = new FetchState(w.partition('t'))
  state.append(batch(['a', 'b'], { baseOffset: 0, leaderEpoch: 0 }))
  const fetched = batch(['c', 'd'], { baseOffset: 1, leaderEpoch: 0 })
  state.leaderStart = 1
  t.equal(state.earlierStart(fetched), undefined)
  state.leaderStart = 2
  t.equal(state.earlierStart(fetched), 1)
})
