import t from 'tap'
import { ErrorCode } from '../../../protocol/errors.ts'
import { ZERO_UUID } from '../../../protocol/wire/uuid.ts'
import {
  FetchSessionCache,
  type SessionPartition,
  type SessionRequest,
  type SessionResult,
} from '../../../src/replica/fetch-session/fetch-session.ts'
import { nextSessionEpoch } from '../../../src/replica/fetch-session/session.ts'
import { SESSION_IDLE_MS } from '../../../src/replica/fetch-session/session-shard.ts'
import { ManualTime } from '../../../src/testing/manual-time.ts'
import { SeededRandom } from '../../../src/testing/seeded-random.ts'

const MAX_INT32 = 2147483647

function cacheOf(slots = 1000) {
  const time = new ManualTime()
  return { time, cache: new FetchSessionCache({ clock: time, random: new SeededRandom(1), slots }) }
}

function partition(topic: string, index: number, more: Partial<SessionPartition> = {}): SessionPartition {
  return {
    topic,
    topicId: ZERO_UUID,
    partition: index,
    fetchOffset: 0,
    currentLeaderEpoch: -1,
    lastFetchedEpoch: -1,
    logStartOffset: -1,
    partitionMaxBytes: 1000,
    ...more,
  }
}

function request(sessionId: number, sessionEpoch: number, more: Partial<SessionRequest> = {}): SessionRequest {
  return { sessionId, sessionEpoch, byTopicId: false, fromFollower: false, partitions: [], forgotten: [], ...more }
}

function result(of: SessionPartition, more: Partial<SessionResult> = {}): SessionResult {
  return {
    topic: of.topic,
    topicId: of.topicId,
    partition: of.partition,
    errorCode: 0,
    highWatermark: 10,
    logStartOffset: 0,
    preferredReadReplica: -1,
    records: [],
    ...more,
  }
}

function open(cache: FetchSessionCache, partitions: SessionPartition[], more: Partial<SessionRequest> = {}): number {
  const context = cache.begin(request(0, 0, { partitions, ...more }))
  return context.build(partitions.map((of) => result(of))).sessionId
}

const named = (responses: { topic: string; partitions: { partition: number }[] }[]) =>
  responses.flatMap(({ topic, partitions }) => partitions.map(({ partition }) => `${topic}-${partition}`))

t.test('session id 0 with epoch 0 fetches all partitions and opens a session', async (t) => {
  const { cache } = cacheOf()
  const partitions = [partition('a', 0), partition('a', 1), partition('b', 0)]
  const context = cache.begin(request(0, 0, { partitions }))
  t.has(context.partitions.due(), partitions)
  const answer = context.build(partitions.map((of) => result(of)))
  t.ok(answer.sessionId > 0)
  t.same(named(answer.responses), ['a-0', 'a-1', 'b-0'])
  t.equal(answer.responses.length, 2)
  t.same([cache.size, cache.partitions], [1, 3])
})

t.test('session id 0 with epoch -1 fetches all partitions without a session', async (t) => {
  const { cache } = cacheOf()
  const partitions = [partition('a', 0)]
  const answer = cache.begin(request(0, -1, { partitions })).build([result(partitions[0]!)])
  t.equal(answer.sessionId, 0)
  t.same(named(answer.responses), ['a-0'])
  t.equal(cache.size, 0)
})

t.test(
  'a fetch with the id of an open session and session epoch -1 closes that session and returns all requested partitions',
  async (t) => {
    const { cache } = cacheOf()
    const id = open(cache, [partition('a', 0)])
    const of = partition('b', 0)
    const answer = cache.begin(request(id, -1, { partitions: [of] })).build([result(of)])
    t.same([answer.errorCode, answer.sessionId, cache.size], [0, 0, 0])
    t.same(named(answer.responses), ['b-0'])
  },
)

t.test('a fetch with session epoch 0 replaces the existing fetch session with a new session', async (t) => {
  const { cache } = cacheOf()
  const id = open(cache, [partition('a', 0)])
  const of = partition('b', 0)
  const answer = cache.begin(request(id, 0, { partitions: [of] })).build([result(of)])
  t.not(answer.sessionId, id)
  t.equal(cache.size, 1)
  t.equal(cache.begin(request(id, 1)).errorCode, ErrorCode.FETCH_SESSION_ID_NOT_FOUND)
})

t.test('an unknown session id fails with FETCH_SESSION_ID_NOT_FOUND, and a new session can be opened', async (t) => {
  const { cache } = cacheOf()
  for (const id of [4711, -5, MAX_INT32]) {
    const context = cache.begin(request(id, 1))
    t.same(context.partitions.due(), [])
    t.same(context.build([]), { errorCode: ErrorCode.FETCH_SESSION_ID_NOT_FOUND, sessionId: 0, responses: [] })
  }
  t.ok(open(cache, [partition('a', 0)]) > 0)
})

t.test(
  'a fetch with an unexpected session epoch fails with INVALID_FETCH_SESSION_EPOCH, and the response has session id 0',
  async (t) => {
    const { cache } = cacheOf()
    const id = open(cache, [partition('a', 0)])
    const answer = cache.begin(request(id, 2)).build([])
    t.same(answer, { errorCode: ErrorCode.INVALID_FETCH_SESSION_EPOCH, sessionId: 0, responses: [] })
    t.equal(cache.begin(request(id, 1)).errorCode, 0)
  },
)

t.test(
  'a fetch that uses topic ids fails with FETCH_SESSION_TOPIC_ID_ERROR if its session was opened with topic names',
  async (t) => {
    const { cache } = cacheOf()
    const id = open(cache, [partition('a', 0)])
    const context = cache.begin(request(id, 1, { byTopicId: true }))
    t.equal(context.errorCode, ErrorCode.FETCH_SESSION_TOPIC_ID_ERROR)
  },
)

t.test('incremental requests add, change and remove partitions', async (t) => {
  const { cache } = cacheOf()
  const id = open(cache, [partition('a', 0), partition('a', 1)])
  const context = cache.begin(
    request(id, 1, {
      partitions: [partition('a', 1, { fetchOffset: 7 }), partition('c', 0)],
      forgotten: [{ topic: 'a', topicId: ZERO_UUID, partition: 0 }],
    }),
  )
  t.same(
    context.partitions.due().map(({ topic, partition, fetchOffset }) => [topic, partition, fetchOffset]),
    [
      ['a', 1, 7],
      ['c', 0, 0],
    ],
  )
})

t.test('the session epoch starts at 1 and wraps from 2147483647 to 1', async (t) => {
  t.same([0, 1, MAX_INT32 - 1, MAX_INT32].map(nextSessionEpoch), [1, 2, MAX_INT32, 1])
  const { cache } = cacheOf()
  const id = open(cache, [partition('a', 0)])
  for (const epoch of [1, 2, 3]) t.equal(cache.begin(request(id, epoch)).errorCode, 0)
  t.equal(cache.begin(request(id, 3)).errorCode, ErrorCode.INVALID_FETCH_SESSION_EPOCH)
})

t.test(
  'an incremental response lists only the partitions that have records, an error or other new information for the client',
  async (t) => {
    const { cache } = cacheOf()
    const parts = [0, 1, 2, 3, 4, 5, 6].map((index) => partition('a', index))
    const id = open(cache, parts)
    const news = (more: Partial<SessionResult>[]) => parts.map((of, place) => result(of, more[place]))
    let epoch = 1
    const answer = (more: Partial<SessionResult>[]) =>
      named(cache.begin(request(id, epoch++)).build(news(more)).responses)

    t.same(answer([]), [])
    const first = [
      { records: [Buffer.from('x')] },
      { errorCode: 3 },
      { highWatermark: 11 },
      { logStartOffset: 1 },
      { preferredReadReplica: 2 },
      { divergingEpoch: { epoch: 1, endOffset: 5 } },
    ]
    t.same(answer(first), ['a-0', 'a-1', 'a-2', 'a-3', 'a-4', 'a-5'])
    t.same(
      answer([{}, {}, { highWatermark: 11 }, { logStartOffset: 1 }]),
      ['a-1', 'a-5'],
      'partitions are repeated after an error or a diverging epoch, but not after other changes',
    )
  },
)

t.test('partitions that returned records move to the end of the session’s partition order', async (t) => {
  const { cache } = cacheOf()
  const parts = [0, 1, 2].map((index) => partition('a', index))
  const id = open(cache, parts)
  const first = cache.begin(request(id, 1))
  first.build(first.partitions.due().map((of) => result(of, of.partition === 0 ? { records: [Buffer.from('x')] } : {})))
  t.same(
    cache
      .begin(request(id, 2))
      .partitions.due()
      .map(({ partition }) => partition),
    [1, 2, 0],
  )
})

// Scenario F34 in test/scenarios/README.md: more fetch sessions than slots.
t.test('if the fetch session cache is full, a fetch succeeds without a session', async (t) => {
  const { cache } = cacheOf(8)
  for (let i = 0; i < 8; i++) t.ok(open(cache, [partition('a', i)]) > 0)
  t.equal(open(cache, [partition('b', 0)]), 0)
  t.equal(cache.size, 8)
})

t.test('a fetch session cache of size 0 opens no sessions', async (t) => {
  const { cache } = cacheOf(0)
  t.equal(open(cache, [partition('a', 0)]), 0)
})

t.test('in a full cache, any new session can evict a session that was idle for more than two minutes', async (t) => {
  const { cache, time } = cacheOf(8)
  const ids = Array.from({ length: 8 }, (_, i) => open(cache, [partition('a', i), partition('b', i)]))
  time.advance(SESSION_IDLE_MS)
  t.equal(open(cache, [partition('c', 0)]), 0, 'not yet idle for long enough')
  time.advance(1)
  // The cache is split into shards, and each attempt to open a session goes to the next shard. The failed attempt above
  // went to the first shard, so this attempt evicts `ids[1]`, the session in the second shard.
  t.ok(open(cache, [partition('c', 0)]) > 0)
  t.equal(cache.begin(request(ids[1]!, 1)).errorCode, ErrorCode.FETCH_SESSION_ID_NOT_FOUND)
})

t.test(
  'in a full session cache, an active consumer session can be evicted by a follower at once, but by a larger consumer session only after two minutes',
  async (t) => {
    const { cache, time } = cacheOf(8)
    const ids = Array.from({ length: 8 }, (_, i) => open(cache, [partition('a', i)]))
    const two = [partition('b', 0), partition('b', 1)]
    t.equal(open(cache, two), 0, 'the sessions are too new to be replaced by a larger one')
    t.ok(open(cache, [partition('b', 0)], { fromFollower: true }) > 0, 'a session of a follower replaces one at once')
    t.equal(cache.begin(request(ids[1]!, 1)).errorCode, ErrorCode.FETCH_SESSION_ID_NOT_FOUND)
    t.equal(cache.evictions, 1)

    time.advance(SESSION_IDLE_MS + 1)
    for (const id of ids.slice(2)) cache.begin(request(id, 1)).build([])
    t.equal(open(cache, [partition('b', 0)]), 0, 'not replaced by one of the same size')
    t.ok(open(cache, two) > 0)
    t.equal(cache.evictions, 2)
  },
)

t.test('each fetch session gets a distinct id, and can be found by that id', async (t) => {
  const { cache } = cacheOf()
  const ids = Array.from({ length: 64 }, (_, i) => open(cache, [partition('a', i)]))
  t.equal(new Set(ids).size, 64)
  for (const id of ids) t.equal(cache.begin(request(id, 1)).errorCode, 0)
})

t.test(
  'a throttled Fetch response is empty, and the next response reports any change of the high watermark',
  async (t) => {
    const { cache } = cacheOf()
    const of = partition('a', 0)
    const id = open(cache, [of])
    t.same(cache.begin(request(id, 1)).throttled(), { errorCode: 0, sessionId: id, responses: [] })
    const answer = cache.begin(request(id, 2)).build([result(of, { highWatermark: 12 })])
    t.same(named(answer.responses), ['a-0'])
    t.same(cache.begin(request(0, 0, { partitions: [of] })).throttled(), { errorCode: 0, sessionId: 0, responses: [] })
  },
)

t.test('a session without partitions is closed, and the response has session id 0', async (t) => {
  const { cache } = cacheOf()
  const id = open(cache, [partition('a', 0)])
  const context = cache.begin(request(id, 1, { forgotten: [{ topic: 'a', topicId: ZERO_UUID, partition: 0 }] }))
  t.same(context.build([]), { errorCode: 0, sessionId: 0, responses: [] })
  t.equal(cache.size, 0)
})

t.test(
  'a waiting fetch fails with INVALID_FETCH_SESSION_EPOCH if a later request of the same session has arrived',
  async (t) => {
    const { cache } = cacheOf()
    const of = partition('a', 0)
    const id = open(cache, [of])
    const slow = cache.begin(request(id, 1))
    cache.begin(request(id, 2))
    t.same(slow.build([result(of)]), { errorCode: ErrorCode.INVALID_FETCH_SESSION_EPOCH, sessionId: id, responses: [] })
  },
)

t.test(
  'a fetch session tries again on every fetch to resolve an unknown topic id, and remembers the topic name once it is found',
  async (t) => {
    const { cache } = cacheOf()
    const topicId = 'BBBBBBBBBBBBBBBBBBBBBA'
    const of = partition('', 0, { topicId })
    const id = open(cache, [of], { byTopicId: true })
    const asked = (epoch: number, name: string) =>
      cache.begin(request(id, epoch, { byTopicId: true, nameOf: () => name })).partitions.due()[0]!.topic
    t.equal(asked(1, ''), '')
    t.equal(asked(2, 'a'), 'a')
    t.equal(asked(3, 'not asked'), 'a')
  },
)

t.test(
  'a fetch response keeps the order of the requested partitions, so a request for a-0, b-0 and a-1 gets two entries for topic a',
  async (t) => {
    const { cache } = cacheOf()
    const parts = [partition('a', 0), partition('b', 0), partition('a', 1)]
    const answer = cache.begin(request(0, -1, { partitions: parts })).build(parts.map((of) => result(of)))
    t.same(
      answer.responses.map(({ topic }) => topic),
      ['a', 'b', 'a'],
    )
  },
)

t.test('the total number of partitions in all fetch sessions is limited', async (t) => {
  const time = new ManualTime()
  const cache = new FetchSessionCache({
    clock: time,
    random: new SeededRandom(1),
    slots: 1000,
    maxPartitions: () => 100,
  })
  const many = (count: number) => Array.from({ length: count }, (_, index) => partition('a', index))
  t.equal(open(cache, many(101)), 0, 'more than all sessions may have')
  const first = open(cache, many(60))
  t.ok(first > 0)
  t.equal(open(cache, many(60)), 0, 'too many for a second session')
  const second = open(cache, many(40))
  t.ok(second > 0)

  const grow = cache.begin(request(first, 1, { partitions: [partition('b', 0)] }))
  t.equal(grow.errorCode, ErrorCode.FETCH_SESSION_ID_NOT_FOUND, 'one more partition exceeds the limit')
  t.equal(cache.partitions, 40)
  t.equal(cache.begin(request(second, 1, { partitions: many(1) })).errorCode, 0, 'known partitions do not count again')

  await time.run(SESSION_IDLE_MS + 1)
  t.ok(open(cache, many(100)) > 0, 'idle sessions are replaced')
  t.equal(cache.size, 1)
})

t.test(
  "a partition with a long topic name counts as several partitions towards the cache's limit on partitions",
  async (t) => {
    const options = { clock: new ManualTime(), random: new SeededRandom(1), slots: 1000, maxPartitions: () => 100 }
    const cache = new FetchSessionCache(options)
    const open = (first: SessionPartition) =>
      cache.begin(request(0, 0, { partitions: [first] })).build([result(first)]).sessionId
    const named = (length: number, index = 0) => partition('x'.repeat(length), index)
    t.equal(open(named(32_000)), 0, 'the fetch is answered without a session')
    const id = open(named(4000))
    const exchange = { partitions: [named(4000, 1)], forgotten: [named(4000)] }
    t.equal(cache.begin(request(id, 1, exchange)).errorCode, ErrorCode.NONE)
    t.equal(cache.begin(request(id, 2, { partitions: [named(4000)] })).errorCode, ErrorCode.FETCH_SESSION_ID_NOT_FOUND)
  },
)

t.test('a partition that has only a new high watermark keeps its place in the session', async (t) => {
  const { cache } = cacheOf()
  const partitions = [partition('a', 0), partition('a', 1)]
  const id = open(cache, partitions)
  cache.begin(request(id, 1)).build([result(partitions[0]!, { highWatermark: 11 }), result(partitions[1]!)])
  t.strictSame(
    cache
      .begin(request(id, 2))
      .partitions.due()
      .map((each) => each.partition),
    [0, 1],
  )
})
