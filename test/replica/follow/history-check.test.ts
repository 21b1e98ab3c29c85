import t from 'tap'
import type { FetchRequest } from '../../../protocol/api/01-fetch.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import { BatchView } from '../../../protocol/records/batch.ts'
import { DiskError } from '../../../src/base/disk.ts'
import { filler } from '../../../src/log/state/damage/copies.ts'
import { FetchState } from '../../../src/replica/follow/fetch-state.ts'
import { findOtherHistory } from '../../../src/replica/follow/history-check.ts'
import type { PeerReader } from '../../../src/replica/repair/peer-reader.ts'
import { Cluster, ROUNDS_MS } from '../cluster.ts'
import { replicasOf, replicasWith } from '../repair/replicas.ts'
import { batch, storedAt } from '../world.ts'

type Topics = (typeof FetchRequest.Input)['topics']

const TOPICS = ['a', 'b', 'c', 'd', 'e']

/**
 * Restarts a follower that has another record than its leader in topic d, in the same leader epoch.
 * @param understood the part of a request for digests that the leader understands
 */
async function restart(understood: (topics: Topics) => Topics, waitMs = ROUNDS_MS) {
  const c = await Cluster.start({ brokers: 2 })
  for (const topic of TOPICS) {
    c.createTopic(topic, { replicas: [1, 2] })
    await c.settled(c.append([topic], { topic, acks: 1 }))
  }
  await c.run(ROUNDS_MS)
  c.node(2).partition('d').log.appendAsFollower(secondBatch(), { leaderEpoch: 0 })
  await c.node(2).stop()
  c.fence(2)
  for (const topic of TOPICS) c.change({ isr: [1] }, topic)
  await c.settled(c.append(['of the leader'], { topic: 'd' }))
  const asked: number[] = []
  c.node(2).onFetch = (request) => {
    if (request.topics[0]?.partitions[0]?.digestEnd === undefined) return request
    asked.push(request.topics.length)
    return { ...request, topics: understood(request.topics) }
  }
  await c.start(2)
  await c.run(waitMs)
  const inSync = TOPICS.filter((topic) => c.registration(topic).isr.length === 2)
  return { asked, inSync, different: TOPICS.filter((topic) => !c.bytes(1, topic).equals(c.bytes(2, topic))) }
}

function secondBatch(): Buffer {
  const bytes = batch(['of the follower'])
  BatchView.at(bytes).setBaseOffset(1)
  BatchView.at(bytes).setPartitionLeaderEpoch(0)
  return bytes
}

t.test('a restarted follower compares all partitions in one request, and finds the one that differs', async (t) => {
  // The further requests look for the first difference in d.
  t.strictSame(await restart((topics) => topics), { asked: [5, 1, 1, 1], inSync: TOPICS, different: [] })
})

t.test('a leader that returns only the first digest of a request is asked again, in short requests', async (t) => {
  const { asked, ...outcome } = await restart((topics) => topics.slice(0, 1))
  t.strictSame([asked.slice(0, 4), outcome], [[5, 2, 2, 2], { inSync: TOPICS, different: [] }])
})

t.test('a leader that knows no digests is asked once', async (t) => {
  const { asked, inSync } = await restart((topics) =>
    topics.map((topic) => ({ ...topic, partitions: topic.partitions.map((each) => ({ ...each, digestEnd: -1 })) })),
  )
  t.strictSame([asked, inSync], [[5], TOPICS])
})

t.test('no partition joins the ISR while the leader leaves its digest out', async (t) => {
  t.strictSame((await restart(() => [])).inSync, [])
})

async function inSyncDespite(timesOut: (topics: Topics) => boolean): Promise<string[]> {
  const { inSync } = await restart((topics) => {
    if (timesOut(topics)) throw new Error('timed out')
    return topics
  }, 10_000)
  return inSync
}

t.test('a request that always times out is split until the leader answers', async (t) => {
  t.strictSame(await inSyncDespite(({ length }) => length > 1), TOPICS)
})

t.test('a partition whose digest always times out keeps no other out of the ISR', async (t) => {
  let stuck: string | undefined
  const inSync = await inSyncDespite((topics) => {
    stuck ??= topics[0]!.topicId
    return topics.some(({ topicId }) => topicId === stuck)
  })
  t.equal(inSync.length, TOPICS.length - 1)
})

t.test('a follower truncates at its first other batch, unless a third replica agrees with it', async (t) => {
  const cases: [leader: string, third: string, from: number | undefined][] = [
    ['abcd', 'abcd', undefined],
    ['abcD', 'abcD', 3],
    ['abCD', 'ab', 2],
    ['aBCD', 'aBCD', 1],
    ['ABCD', 'ABCD', 0],
    ['abCD', 'abcd', undefined],
  ]
  for (const [leader, third, from] of cases) {
    const { partition, peers } = await replicasWith('abcd', leader, third)
    t.equal(await findOtherHistory(new FetchState(partition), peers), from, `${leader} and ${third}`)
  }
})

t.test('a follower truncates nothing without a verified batch that differs', async (t) => {
  const { partition, peers } = await replicasWith('abcd', 'abCD')
  const sends = (...copy: BatchView[]) => ({ read: async () => ({ batches: copy, resumesAt: -1 }) })
  const cases: [what: string, change: Partial<PeerReader>, outcome: 'later' | undefined][] = [
    ['no answer about the epochs', { probe: async () => undefined }, 'later'],
    ['a final refusal', { probe: async () => ({ errorCode: ErrorCode.OFFSET_OUT_OF_RANGE }) as never }, undefined],
    ['no answer to the read', { read: async () => undefined }, 'later'],
    [
      'no answer during the search',
      { digest: async (id, of, range) => (range.start < 3 ? undefined : peers.digest(id, of, range)) },
      'later',
    ],
    ['a damaged batch', sends(), undefined],
    ['an accepted loss', sends(filler(3, 4, 0)), undefined],
    ['a gap', sends(storedAt(4)), undefined],
    ['only the digest differs', sends(storedAt(3, 0, 'd')), undefined],
    [
      'the own log is unreadable',
      { ownReads: { run: () => Promise.reject(new DiskError('EIO', 'read')) } as never },
      undefined,
    ],
  ]
  for (const [what, change, outcome] of cases)
    t.equal(await findOtherHistory(new FetchState(partition), { ...peers, ...change } as PeerReader), outcome, what)
})

t.test('compacted logs are compared by the batches that both still have', async (t) => {
  /** Each word is a batch, and each letter an offset. Compaction has removed the records at the dots. An X has another producer. */
  const logOf = (text: string): BatchView[] => {
    let end = 0
    return text.split(' ').flatMap((word) => {
      const values = [...word].filter((value) => value !== '.')
      const producer = word.includes('X') && { producerId: 7, producerEpoch: 0, baseSequence: 0 }
      const bytes = batch(values, { baseOffset: end, lastOffsetDelta: word.length - 1, leaderEpoch: 0, ...producer })
      end += word.length
      return values.length > 0 ? BatchView.at(bytes) : []
    })
  }
  const cases: [own: string, leader: string, from: number | undefined][] = [
    ['ab cd ef', 'ab c. e. g', undefined],
    ['ab cd e.', '.. .. ef g', undefined],
    ['ab cd ef', '.. .. .. g', undefined],
    ['ab cd ef', 'ab cd E.. G', 4],
    ['ab cd e.', 'ab cd EFG', 4],
    ['ab cd ef', 'ab CD .. G', 2],
    ['ab cd ef', 'ab C .. F. G', 2],
    ['ab cd ef', '.. C .. F G', 0],
    ['ab cd ef', 'ab C. EF G', 2],
    ['ab cd e.', 'ab cd X. G', 4],
    ['ab cd Xf', 'ab cd X. g', undefined],
  ]
  for (const [own, leader, from] of cases) {
    const { partition, peers } = await replicasOf(logOf(own), logOf(leader))
    t.equal(await findOtherHistory(new FetchState(partition), peers), from, `${own} beside ${leader}`)
  }
})
