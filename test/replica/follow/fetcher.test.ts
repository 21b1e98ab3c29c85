import t from 'tap'
import { ErrorCode } from '../../../protocol/errors.ts'
import { clusterWithTopic, ROUNDS_MS } from '../cluster.ts'

t.test('a follower reports how many committed records it lacks while it catches up', async (t) => {
  const c = await clusterWithTopic({ config: { 'replica.fetch.max.bytes': 1 } })
  c.kill(3)
  c.fence(3)
  c.change({ isr: [1, 2] })
  for (let i = 0; i < 5; i++) await c.settled(c.append(['x'], { acks: 1 }))
  await c.run(ROUNDS_MS)
  t.equal(c.node(1).partition().highWatermark, 5)
  const lags = new Set<number>()
  const follower = c.node(3)
  follower.disk.observer = ({ kind, path }) => {
    if (kind === 'write' && path.endsWith('.log')) lags.add(follower.replicas.fetchers!.maxLag)
  }
  await c.start(3)
  await c.run(ROUNDS_MS)
  t.strictSame([...lags].sort(), [0, 1, 2, 3, 4])
  t.equal(follower.replicas.fetchers!.maxLag, 0)
})

t.test('a follower closes its connection when it stops following, at whichever moment', async (t) => {
  const c = await clusterWithTopic()
  const follower = c.node(2)
  const elect = (leader: number) => {
    c.change({ leader })
    follower.applyMetadata()
  }
  t.equal(follower.links.size, 1)
  for (let awaits = 0; awaits < 8; awaits++) {
    elect(3)
    c.time.advance(0)
    for (let i = 0; i < awaits; i++) await undefined
    elect(2)
    await c.run(10)
    t.equal(follower.links.size, 0, `after ${awaits} awaits`)
  }
})

t.test('a follower that is out of range gives up if its epoch is fenced, and retries after other errors', async (t) => {
  for (const errorCode of [ErrorCode.FENCED_LEADER_EPOCH, ErrorCode.NOT_LEADER_OR_FOLLOWER]) {
    const c = await clusterWithTopic()
    const link = [...c.node(2).links][0]!
    const { fetch, listOffsets } = link
    let asked = 0
    link.fetch = async (...args) => {
      const partitions = [{ partitionIndex: 0, errorCode: ErrorCode.OFFSET_OUT_OF_RANGE }]
      return { ...(await fetch(...args)), responses: [{ topic: 't', topicId: c.topic().id, partitions }] } as never
    }
    link.listOffsets = async (...args) => {
      asked++
      const response = await listOffsets(...args)
      Object.assign(response.topics[0]!.partitions[0]!, { errorCode })
      return response
    }
    await c.run(10_000)
    t.equal(Math.min(asked, 2), errorCode === ErrorCode.FENCED_LEADER_EPOCH ? 1 : 2)
  }
})

t.test('an empty follower that gets only the first bytes of a batch fetches it again', async (t) => {
  const c = await clusterWithTopic()
  const link = [...c.node(2).links][0]!
  const { fetch } = link
  let cuts = 0
  link.fetch = async (...args) => {
    const response = await fetch(...args)
    const answer = response.responses[0]?.partitions[0]
    if (answer?.records?.length && cuts++ === 0) Object.assign(answer, { records: answer.records.subarray(0, 5) })
    return response
  }
  await c.run(ROUNDS_MS)
  await c.settled(c.append(['x'], { acks: 1 }))
  await c.run(10_000)
  t.strictSame([cuts, c.bytes(2)], [2, c.bytes(1)])
})

t.test('after any change of leaders, a broker fetches each partition that it follows exactly once', async (t) => {
  const c = await clusterWithTopic()
  for (const leader of [1, 2, 3])
    c.createTopic(`led-by-${leader}`, { replicas: [leader, ...[1, 2, 3].filter((id) => id !== leader)] })
  for (const leader of [2, 3, 1, 3, 2, 1]) {
    c.change({ leader })
    await c.run(100)
    const fetched = [1, 2, 3].map((id) => c.node(id).replicas.fetchers!.size)
    t.same(
      fetched,
      [1, 2, 3].map((id) => (id === leader ? 2 : 3)),
    )
  }
})

t.test(
  'a truncation that waits for the disk holds up no other partition, and ends if its replica is elected',
  async (t) => {
    const c = await clusterWithTopic()
    c.createTopic('other', { replicas: [2, 1] })
    await c.settled(c.append(['a'], { acks: 1 }))
    await c.run(ROUNDS_MS)
    c.pause(2, 3)
    await c.run(ROUNDS_MS)
    await c.settled(c.append(['b'], { acks: 1 }))
    const { log } = c.node(1).partition()
    let endSync: (() => void) | undefined
    log.segments[0]!.flush = () =>
      new Promise((resolve) => {
        endSync = resolve
      })
    c.change({ leader: 2 })
    c.resume(2, 3)
    await c.run(ROUNDS_MS)
    const written = c.append(['x'], { topic: 'other', timeoutMs: 100 })
    await c.run(100)
    t.equal((await written).errorCode, ErrorCode.NONE)
    c.change({ leader: 1 })
    endSync!()
    await c.run(ROUNDS_MS)
    t.same([log.logEndOffset, log.highWatermark], [2, 2])
  },
)
