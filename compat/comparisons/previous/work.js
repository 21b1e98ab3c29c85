// What an application does. `half` runs before the event and beside it, and `end` after it. Then all topics are read.

import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { setTimeout as pass } from 'node:timers/promises'
import { eventually } from '../../lib/runner.js'

const range = (length) => Array.from({ length }, (_, index) => index)
const LARGE_BYTES = 5_000_000
const LARGE = { 'message.max.bytes': 2 * LARGE_BYTES }
const GROUPS_A_HALF = 500
const SUBJECTS = 20
const HANDLER_MS = 300
const DELAY_MS = 3000
const BACKFILL_AGE_MS = 2 * 24 * 3_600_000

/** Runs `task` for each number below `count`, `width` at a time. After an error, it waits for the other lanes. */
async function inLanes(count, width, task) {
  const lanes = range(width).map(async (lane) => {
    for (let index = lane; index < count; index += width) await task(index)
  })
  await Promise.allSettled(lanes)
  await Promise.all(lanes)
}

const atStart = (topic, count) => ({ topic, partitions: range(count).map((partition) => ({ partition, offset: '0' })) })
const ALL_AT_0 = [atStart('orders', 100)]

const tillOf = (app, index) =>
  app.connect((kafka) => kafka.producer({ transactionalId: `till-${index}`, idempotent: true, maxInFlightRequests: 1 }))

const schemaOf = (subject, half) => ({
  type: 'record',
  name: `Order${subject}`,
  fields: range(20 + half).map((field) => ({ name: `field${field}`, type: 'long', default: 0 })),
})

const register = (app, subject, half) =>
  app.registry(`subjects/orders${subject}-value/versions`, { schema: JSON.stringify(schemaOf(subject, half)) })

export const WORK = {
  'many producers': {
    topics: { orders: 250 },
    half: (app) => inLanes(24 * app.size, 8, () => app.write('orders', 1000, 20, { 'linger.ms': 100 })),
  },

  /** After a change of leader, such a producer must retry before it is accepted again. */
  'expiring producers': {
    isOnlyKnown: true,
    topics: { orders: 6 },
    config: { 'producer.id.expiration.ms': 1, 'producer.id.expiration.check.interval.ms': 1000 },
    half: (app) => app.write('orders', 6000, 100, { 'batch.num.messages': 2 }),
  },

  /** The records are older than a producer's lifetime, and the producer is not. */
  'a backfill': {
    topics: { orders: 6 },
    config: { 'producer.id.expiration.check.interval.ms': 200 },
    async half(app) {
      const producer = await app.connect((kafka) => kafka.producer({ idempotent: true, maxInFlightRequests: 1 }))
      const timestamp = `${Date.now() - BACKFILL_AGE_MS}`
      for (const round of range(200)) {
        const messages = app.newKeys(10).map((key) => ({ key, value: 'paid', timestamp, partition: round % 6 }))
        await producer.send({ topic: 'orders', messages })
        for (const { key } of messages) app.expect('orders', `${key} 4`, 1)
      }
    },
  },

  /** The log start lies inside a segment. No erased record may return. */
  'erased records': {
    topics: { orders: 1 },
    async half(app, half) {
      const erased = app.newKeys(500)
      await app.writeKeys('orders', erased, 100)
      if (half === 1) return
      await app.write('orders', 500, 100)
      const admin = await app.connect((kafka) => kafka.admin())
      await admin.fetchTopicOffsets('orders')
      await admin.deleteTopicRecords({ topic: 'orders', partitions: [{ partition: 0, offset: `${erased.length}` }] })
      for (const key of erased) app.expect('orders', `${key} 100`, 0)
    },
  },

  /** A test ends while its idempotent producer's first batch is delayed. No record may reach the next test. */
  'writes behind a delay': {
    isOnlyKnown: true,
    hasControls: true,
    topics: { orders: 1 },
    async half(app, half) {
      if (half === 0) return
      const { id } = await app.control('faults', { api: 'Produce', delayMs: DELAY_MS, times: 1 })
      const keys = app.newKeys(4)
      const written = app.writeKeys('orders', keys, 10, { 'batch.num.messages': 1, 'linger.ms': 0 })
      await eventually('the first batch is delayed', async () => (await app.control(`faults/${id}`)).hits > 0)
      await pass(DELAY_MS / 4)
      await app.control('clear', {})
      await written
      for (const key of keys) app.expect('orders', `${key} 10`, 0)
    },
  },

  'many groups': {
    topics: { orders: 100 },
    async half(app, half) {
      await app.write('orders', 1000, 100)
      const commit = await app.committer()
      await inLanes(GROUPS_A_HALF * app.size, 10, (index) => commit(`service-${half}-${index}`, ALL_AT_0))
    },
    // Without its commits, a group would begin at the end.
    end: (app) => Promise.all([app.groups[0], app.groups.at(-1)].map((group) => app.read('orders', group))),
  },

  'careless jobs': {
    isOnlyKnown: true,
    topics: { orders: 100 },
    config: { 'odradek.profile': 'production' },
    async half(app, half) {
      await app.write('orders', 1000, 100)
      const commit = await app.committer()
      await commit('service', ALL_AT_0)
      await inLanes(half === 0 ? 10_000 : 0, 4, (job) => commit(`job-${job}`, ALL_AT_0)).catch((error) => {
        if (error.type !== 'INVALID_COMMIT_OFFSET_SIZE') throw error
      })
    },
    end: (app) => app.read('orders', 'service'),
  },

  /** Each half has new producers, which write to nearly every partition. */
  'six services': {
    isOnlyKnown: true,
    hasRegistry: true,
    topics: { orders: 600 },
    half: (app) => inLanes(6, 3, () => app.write('orders', 3000, 20, { 'linger.ms': 100 })),
  },

  'many schemas': {
    isOnlyKnown: true,
    hasRegistry: true,
    topics: { orders: 600 },
    async half(app, half) {
      const commit = await app.committer()
      await app.attempt('a schema', () => inLanes([1200, SUBJECTS][half], 4, (subject) => register(app, subject, half)))
      await inLanes([60, 30][half], 4, (index) => commit(`service-${half}-${index}`, [atStart('orders', 60)]))
    },
    end: (app) => app.odradek('doctor'),
  },

  'lags beside many topics': {
    isOnlyKnown: true,
    topics: Object.fromEntries(range(300).map((index) => [`events-${index}`, 6])),
    async half(app) {
      const commit = await app.committer()
      await commit(
        'service',
        range(5).map((index) => atStart(`events-${index}`, 6)),
      )
    },
    async end(app) {
      const lags = (await app.scrape()).match(/^kafka_consumergroup_lag\{/gm)?.length ?? 0
      assert(lags === 30, `a scrape has ${lags} of 30 lags`)
    },
  },

  'a compacted topic': {
    topics: { prices: 1 },
    topicConfig: { 'cleanup.policy': 'compact', 'segment.bytes': 2 ** 20, 'min.cleanable.dirty.ratio': 0.01 },
    config: { 'log.cleaner.backoff.ms': 500 },
    async half(app) {
      const keys = app.newKeys(6000)
      await app.writeKeys('prices', keys, 900)
      await app.overwrite('prices', keys.slice(-2500), 900, 901)
    },
  },

  /** Each producer leaves an empty batch. Compaction needs further writes, which close the segments. */
  'deleted keys': {
    topics: { carts: 1 },
    topicConfig: {
      'cleanup.policy': 'compact',
      'segment.ms': 500,
      'delete.retention.ms': 1000,
      'min.cleanable.dirty.ratio': 0,
    },
    config: { 'log.cleaner.backoff.ms': 500 },
    half: (app) =>
      inLanes(12, 3, async () => {
        const keys = app.newKeys(200)
        await app.writeKeys('carts', keys, 100)
        await app.deleteKeys('carts', keys, 100)
      }),
    async end(app) {
      const isClean = async () => {
        await app.write('carts', 1, 100)
        await pass(1000)
        return !(await app.hasValueOf('carts', -1))
      }
      await eventually('the tombstones expire', isClean, 60_000)
    },
  },

  'many partitions': {
    topics: Object.fromEntries(range(4).map((index) => [`events-${index}`, 100])),
    half: (app) => inLanes(4, 4, (index) => app.write(`events-${index}`, 2000, 100)),
  },

  'large records': {
    topics: { scans: 3 },
    config: LARGE,
    half: (app) => app.write('scans', 4, LARGE_BYTES, LARGE),
  },

  /** It is enough to start a codec thread, where a node has any. The small batches stay on the event loop. */
  'recompressed batches': {
    topics: { images: 3 },
    topicConfig: { 'compression.type': 'gzip' },
    half: (app) =>
      inLanes(3, 3, (index) =>
        index === 0
          ? app.write('images', 2000, 100, { 'batch.num.messages': 5, 'compression.codec': 'lz4' })
          : app.write('images', 400, 50_000),
      ),
  },

  /** Random text keeps each batch large enough for a codec thread. */
  'large zstd batches': {
    topics: { images: 3 },
    half: (app) =>
      inLanes(3, 3, () =>
        app.write('images', 60, 400_000, { 'compression.codec': 'zstd' }, randomBytes(200_000).toString('hex')),
      ),
  },

  'a backlog': {
    topics: { clicks: 200 },
    // Each layout stores up to 300 MB.
    half: (app) => app.write('clicks', (15_000 * app.size) / app.cluster.brokers, 10_000),
  },

  'a slow reader': {
    topics: { orders: 6 },
    half: (app) => app.write('orders', 1000, 10_000),
    async end(app) {
      const consumer = await app.connect((kafka) => kafka.consumer({ groupId: 'slow', maxWaitTimeInMs: 500 }))
      const seen = []
      const eachBatch = async ({ batch }) => {
        await pass(HANDLER_MS)
        seen.push(...batch.messages.map(({ key, value }) => `${key} ${value.length}`))
      }
      await consumer.subscribe({ topic: 'orders', fromBeginning: true })
      await consumer.run({ eachBatch, partitionsConsumedConcurrently: 3 })
      await app.read('orders')
      await eventually('the slow reader has all', () => new Set(seen).size >= 2000, 60_000)
      app.judge('orders', seen)
    },
  },

  transactions: {
    topics: { payments: 6 },
    half: (app) =>
      inLanes(3, 3, async (index) => {
        const producer = await tillOf(app, index)
        for (const round of range(6)) {
          const messages = app.newKeys(10).map((key) => ({ key, value: 'paid' }))
          const transaction = await producer.transaction()
          // After a failover, kafkajs resolves a send to several brokers without the partitions that have moved.
          for (const half of [0, 1])
            await transaction.send({
              topic: 'payments',
              messages: messages
                .slice(5 * half, 5 * half + 5)
                .map((one) => ({ ...one, partition: (index + round + half) % 6 })),
            })
          await (round % 3 === 1 ? transaction.abort() : transaction.commit())
          for (const { key } of messages) app.expect('payments', `${key} 4`, round % 3 === 1 ? 0 : 1)
        }
      }),
    // A new producer ends what its predecessor has left open, which would hide later records from the reader.
    end: (app) => inLanes(3, 3, async (index) => (await tillOf(app, index)).transaction()),
  },

  schemas: {
    hasRegistry: true,
    half: (app, half) => inLanes(SUBJECTS, 4, (subject) => register(app, subject, half)),
    end: (app) =>
      inLanes(2 * SUBJECTS, 4, async (index) => {
        const [subject, half] = [index >> 1, index & 1]
        const stored = await app.registry(`subjects/orders${subject}-value/versions/${half + 1}/schema`)
        assert.deepEqual(stored, schemaOf(subject, half))
      }),
  },

  'new users': {
    needs: 'TLS with SCRAM and ACLs',
    topics: { orders: 3 },
    async half(app, half) {
      const user = ['alice', 'carol'][half]
      await app.addUser(user)
      if (half === 1) {
        await app.removeUser('alice')
        await app.tryStranger('alice')
      }
      await app.attempt(`the login of ${user}`, () => app.connect((kafka) => kafka.producer(), { user }))
      await app.write('orders', 100, 100, { 'sasl.username': user })
    },
    end: (app) => app.tryStranger('alice'),
  },
}
