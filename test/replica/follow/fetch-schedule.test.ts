import t from 'tap'
import { ErrorCode } from '../../../protocol/errors.ts'
import { DiskError } from '../../../src/base/disk.ts'
import { RESOURCE } from '../../../src/metadata/image.ts'
import { type Cluster, clusterWithTopic, ROUNDS_MS } from '../cluster.ts'

/** Returns a cluster with the topics t and quiet, and a list of what broker 2 says about quiet from now on. */
async function withQuietTopic(options?: Parameters<typeof clusterWithTopic>[0]): Promise<[Cluster, string[]]> {
  const c = await clusterWithTopic(options)
  c.createTopic('quiet')
  await c.settled(c.append(['x'], { topic: 'quiet', acks: 1 }))
  await c.run(ROUNDS_MS)
  const { id } = c.topic('quiet')
  const said: string[] = []
  c.node(2).onFetch = (request) => {
    const asked = request.topics.find(({ topicId }) => topicId === id)?.partitions[0]
    if (asked?.digestEnd !== undefined) said.push('digest')
    else if (asked) said.push(`${asked.logStartOffset} to ${asked.fetchOffset}`)
    if (request.forgottenTopicsData?.some(({ topicId }) => topicId === id)) said.push('forget')
    return request
  }
  return [c, said]
}

t.test('a follower does not look at a quiet partition while it replicates a busy one', async (t) => {
  const [c, said] = await withQuietTopic()
  let looks = 0
  Object.defineProperty(c.node(2).partition('quiet'), 'state', { get: () => ++looks && 'follower' })
  for (let i = 0; i < 5; i++) await c.settled(c.append(['x']))
  t.strictSame([looks, said, c.node(2).partition().ackableEnd], [0, [], 5])
})

t.test('the first record of a partition that was quiet for long is replicated at once', async (t) => {
  const [c, said] = await withQuietTopic({ config: { 'replica.lag.time.max.ms': 2000 } })
  await c.run(5000)
  await c.settled(c.append(['y'], { topic: 'quiet', acks: 1 }))
  t.strictSame([said, c.node(1).partition('quiet').highWatermark, c.alterRequests], [['0 to 2'], 2, []])
})

t.test('a follower reports the log start that its own retention has moved', async (t) => {
  const [c, said] = await withQuietTopic()
  c.node(2).partition('quiet').log.advanceLogStart(1)
  await c.run(ROUNDS_MS)
  t.strictSame(said, ['1 to 1'])
})

t.test('a quiet partition leaves the session when its replication stops, and returns when it starts', async (t) => {
  const [c, said] = await withQuietTopic()
  const partitions = [c.node(2).partition('quiet')]
  c.node(2).replicas.fetchers!.stop(partitions)
  await c.run(ROUNDS_MS)
  c.node(2).replicas.fetchers!.restart(partitions)
  await c.run(ROUNDS_MS)
  t.strictSame(said, ['forget', '0 to 1'])
})

t.test('a follower stops fetching the quiet partitions of a failed directory', async (t) => {
  const [c] = await withQuietTopic()
  c.node(2).replicas.logFailed(c.node(2).partition(), new DiskError('EIO', 'the disk has failed'))
  await c.run(ROUNDS_MS)
  t.equal(c.node(2).replicas.fetchers!.size, 0)
})

t.test('after a lost connection, quiet partitions are fetched again when the backoff ends', async (t) => {
  const [c, said] = await withQuietTopic()
  for (const link of c.node(2).links) link.close()
  await c.run(c.values['replica.fetch.backoff.ms'] - 1)
  t.strictSame(said, [])
  await c.run(1)
  t.strictSame(said, ['0 to 1'])
})

t.test('a quiet partition that leaves the ISR after a restart pauses until its history is checked', async (t) => {
  const [c, said] = await withQuietTopic()
  c.kill(2)
  await c.start(2)
  await c.run(ROUNDS_MS)
  said.length = 0
  c.controllerResponds = false
  c.change({ isr: [1, 3] }, 'quiet')
  await c.run(ROUNDS_MS)
  t.strictSame(said, ['forget', 'digest', '0 to 1'])
})

t.test('a throttle begins and ends for a partition that the leader says nothing about', async (t) => {
  const key = 'follower.replication.throttled.replicas'
  const config = { 'follower.replication.throttled.rate': 1 }
  const [c, said] = await withQuietTopic({ config, topic: { config: { [key]: '*' } } })
  // The follower does not know its lag until the leader has news. The write ends the long poll before it is aborted.
  c.node(2).replicas.fetchers!.restart([c.node(2).partition('quiet')])
  await c.settled(c.append(['x']))
  c.setConfig(RESOURCE.TOPIC, 'quiet', key, '*')
  await c.run(ROUNDS_MS)
  t.strictSame(said, ['forget'])
  await c.run(15_000)
  t.strictSame(said, ['forget', '0 to 1'])
})

t.test('a throttle begins when a response without records shows that the partition lags', async (t) => {
  const key = 'follower.replication.throttled.replicas'
  const config = { 'follower.replication.throttled.rate': 1, 'replica.fetch.response.max.bytes': 1 }
  const [c, said] = await withQuietTopic({ config, topic: { config: { [key]: '*' } } })
  c.setConfig(RESOURCE.TOPIC, 'quiet', key, '*')
  c.fence(2)
  c.change({ isr: [1, 3] }, 'quiet')
  await c.run(ROUNDS_MS)
  c.pause(2)
  await c.run(ROUNDS_MS)
  for (const topic of ['t', 'quiet']) await c.settled(c.append(['x'], { topic, acks: 1 }))
  c.resume(2)
  await c.run(ROUNDS_MS)
  t.strictSame(said, ['forget'])
})

t.test('a partition that waits for tiered storage leaves the session, and the others go on', async (t) => {
  const [c, said] = await withQuietTopic()
  c.node(2).partition('quiet').log.tiering.historyFor = () => new Promise(() => {})
  const link = [...c.node(2).links][0]!
  const { fetch } = link
  link.fetch = async (...args) => {
    link.fetch = fetch
    const partitions = [{ partitionIndex: 0, errorCode: ErrorCode.OFFSET_MOVED_TO_TIERED_STORAGE }]
    return { ...(await fetch(...args)), responses: [{ topicId: c.topic('quiet').id, partitions }] } as never
  }
  await c.run(ROUNDS_MS)
  await c.settled(c.append(['x'], { acks: 1 }))
  t.strictSame([said, c.node(2).partition().ackableEnd], [['forget'], 1])
})

t.test('without a session, a partition with a backlog starves no other', async (t) => {
  const [c] = await withQuietTopic({ config: { 'replica.fetch.response.max.bytes': 1 } })
  const firsts: unknown[] = []
  c.node(2).onFetch = (request) => {
    firsts.push(request.topics[0]?.topicId)
    return { ...request, sessionId: 0, sessionEpoch: -1 }
  }
  c.kill(2)
  for (const topic of ['t', 't', 'quiet', 'quiet']) await c.settled(c.append(['x'], { topic, acks: 1 }))
  await c.start(2)
  await c.run(ROUNDS_MS)
  t.strictSame(
    firsts.slice(0, 4),
    ['t', 'quiet', 't', 'quiet'].map((name) => c.topic(name).id),
  )
})
