import t from 'tap'
import { processMemory } from '../../../src/base/system/memory.ts'
import { FetchMemory, MIN_CONSUMER_BYTES, MIN_FOLLOWER_BYTES } from '../../../src/replica/serve/fetch-memory.ts'
import { BROKER_ID, batchOf, size, World } from '../world.ts'

const MAX_RESPONSE_MEMORY = processMemory().limitOf('unsentResponses')

const MIB = 1024 * 1024

t.test(
  "disk reads in progress and unsent responses both count against the broker's memory limit for Fetch responses",
  async (t) => {
    let unsent = 10
    const memory = new FetchMemory(
      () => unsent,
      () => 100,
    )
    t.equal(memory.free, 90)
    memory.take(50)
    t.equal(memory.free, 40)
    unsent = 200
    t.equal(memory.free, 0, 'never negative')
    memory.release(50)
    unsent = 0
    t.equal(memory.free, 100)
  },
)

t.test(
  'consumers that do not read their responses cannot use up the memory that other consumers and followers need',
  async (t) => {
    let unsent = 0
    const memory = new FetchMemory(
      () => unsent,
      () => MAX_RESPONSE_MEMORY,
    )
    const answer = () => {
      const bytes = memory.room(false)
      unsent += bytes
      return bytes
    }
    for (let stalled = 0; stalled < 3; stalled++) answer()
    t.ok(memory.room(false) > 10 * MIB, `${memory.room(false)} bytes for the next consumer after three`)
    t.ok(memory.room(true) > 80 * MIB, `${memory.room(true)} bytes for a follower after three`)
    for (let stalled = 3; stalled < 300; stalled++) t.ok(answer() >= MIN_CONSUMER_BYTES)
    t.equal(memory.room(true), MIN_FOLLOWER_BYTES)
    t.ok(unsent <= MAX_RESPONSE_MEMORY + 300 * MIN_CONSUMER_BYTES, `${unsent} bytes are held for all consumers`)
  },
)

t.test('room() subtracts the bytes that a Fetch response already holds, and never returns less than 0', async (t) => {
  const memory = new FetchMemory(
    () => 0,
    () => MAX_RESPONSE_MEMORY,
  )
  t.equal(memory.room(false, 10 * MIB), memory.room(false) - 10 * MIB)
  t.equal(memory.room(false, 100 * MIB), 0)
})

t.test(
  'when the broker runs out of memory for Fetch responses, followers still get larger responses than consumers',
  async (t) => {
    const w = await World.start()
    w.createTopic('replicated', { partitions: 2, replicas: [BROKER_ID, 2] })
    w.createTopic('alone', { partitions: 2 })
    for (const topic of ['replicated', 'alone']) {
      for (const partition of [0, 1]) {
        for (let i = 0; i < 3; i++) await w.produce(batchOf(100_000), { topic, partition })
      }
    }
    const sizes = async (replicaId: number) => {
      const topic = replicaId < 0 ? 'alone' : 'replicated'
      const partitions = [0, 1].map((partition) => ({ topic, partition }))
      return (await w.fetch(partitions, { replicaId })).map(({ records }) => size(records))
    }
    const { fetchMemory } = w.replicas
    for (const from of ['memory', 'disk']) {
      if (from === 'disk') w.logs.environment.tails.evictIdle(Number.POSITIVE_INFINITY)
      fetchMemory.take(MAX_RESPONSE_MEMORY)
      t.same(await sizes(2), [300_000, 300_000], `a follower, from ${from}`)
      const consumed = await sizes(-1)
      t.equal(
        consumed[0]! + consumed[1]!,
        MIN_CONSUMER_BYTES - (MIN_CONSUMER_BYTES % 100_000),
        `a consumer, from ${from}`,
      )
      fetchMemory.release(MAX_RESPONSE_MEMORY)
      t.same(await sizes(-1), [300_000, 300_000], `a consumer with free memory, from ${from}`)
      t.equal(fetchMemory.free, MAX_RESPONSE_MEMORY, 'all memory is released')
    }
  },
)

t.test(
  "a Fetch v2 response is not cut short when the broker's memory for fetches runs out, because old clients would report a partial message as too large",
  async (t) => {
    const w = await World.start()
    w.createTopic('t')
    for (let i = 0; i < 3; i++) await w.produce(batchOf(1000))
    w.replicas.fetchMemory.take(MAX_RESPONSE_MEMORY)
    const { records } = await w.fetchOne({}, { apiVersion: 2, maxBytes: 2147483647 })
    t.ok(size(records) > 2000)
  },
)

t.test('when memory is scarce, a consumer gets a large batch only after it has shown that it reads', async (t) => {
  const w = await World.start()
  w.createTopic('t', { partitions: 2 })
  await w.produce(batchOf(500_000))
  await w.produce(batchOf(1000), { partition: 1 })
  const { fetchMemory } = w.replicas
  const bytes = async (more: object, partition = 0) => size((await w.fetch([{ partition }], more))[0]!.records)
  for (const from of ['memory', 'disk']) {
    if (from === 'disk') w.logs.environment.tails.evictIdle(Number.POSITIVE_INFINITY)
    const consumer = {}
    fetchMemory.take(MAX_RESPONSE_MEMORY, true)
    t.equal(await bytes({ consumer }), 500_000, `from ${from}, beside the reads of followers`)
    fetchMemory.take(MAX_RESPONSE_MEMORY / 2)
    t.same([await bytes({ consumer }), await bytes({ consumer })], [0, 500_000])
    fetchMemory.take(MAX_RESPONSE_MEMORY / 2)
    t.same([await bytes({ consumer }), await bytes({ consumer, apiVersion: 2 })], [0, 0], 'nothing is free')
    t.equal(await bytes({ consumer }, 1), 1000, 'small batches still flow')
    t.equal(await bytes({ consumer, minBytes: 0 }), 500_000, 'a tool would take an empty response for the end')
    fetchMemory.release(MAX_RESPONSE_MEMORY)
  }
})
