import t from 'tap'
import type { FetchRequest } from '../../../protocol/api/01-fetch.ts'
import { BatchView } from '../../../protocol/records/batch.ts'
import { Cluster, ROUNDS_MS } from '../cluster.ts'
import { batch } from '../world.ts'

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
