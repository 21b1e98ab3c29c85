// A partition that does not know a producer accepts any sequence number from it. A later batch must not overtake the first,
// and a producer that the partition has forgotten must be able to go on (ADR 42).
import assert from 'node:assert/strict'
import { existsSync } from 'node:fs'
import { startBroker, startCluster } from '../../../src/index.ts'
import { eventually, Skip, scenario } from '../../lib/runner.js'
import { COMMANDS, Producers, path } from './programs.js'

const OPTIONS = {
  topics: { other: 1, orders: { partitions: 1, config: { 'max.message.bytes': 100_000 } } },
  config: { 'odradek.first.batch.guard.enable': process.env.GUARD !== 'off' },
}
/** The other libraries wait for the answer to a first batch. Their scenarios show that they need no guard. */
const GUARDED = ['java', 'librdkafka']
const ONCE = { topic: 'orders', times: 1 }
/** Long enough for the next batches to be sent meanwhile. */
const HELD_MS = 300
const HELD_AT_OLD_LEADER_MS = 2000
/** About one burst in six has batches for both the deleted topic and its successor. */
const RESETS = 10
const STALL = path('target/stall.so')

const numbered = (prefix, length = 20) => Array.from({ length }, (_, index) => `${prefix}${index}`)
const isOfOrders = ({ topic }) => topic === 'orders'
const refusals = ({ activity }, name = 'NOT_LEADER_OR_FOLLOWER') =>
  activity.requests({ api: 'Produce' }).filter(({ error }) => error === name).length

async function assertStored(nodes, outcomes) {
  assert.deepEqual(
    outcomes.filter(({ outcome }) => outcome !== 'acknowledged'),
    [],
  )
  const values = outcomes.map(({ value }) => value)
  const stored = await nodes.waitForMessages('orders', values.length).catch(() => nodes.messages('orders'))
  assert.deepEqual(
    stored.map(({ value }) => value),
    values,
  )
}

async function moveLeader(cluster) {
  const { leader, replicas } = await cluster.waitForPartition('orders', 0)
  const next = replicas.find((id) => id !== leader)
  await cluster.moveLeader('orders', 0, next)
}

function nextMetadata({ activity }) {
  const now = new Date()
  const hasAsked = () => activity.requests({ api: 'Metadata' }).some(({ at }) => at > now)
  return eventually('the client asks for the leaders', hasAsked)
}

const CASES = {
  'a first batch is refused': {
    async play(broker, send) {
      // If only the first batch were delayed, the second would get the error.
      const delay = broker.faults.delay('Produce', HELD_MS, { topic: 'orders' })
      const fault = broker.faults.error('Produce', 'NOT_ENOUGH_REPLICAS', ONCE)
      const outcomes = send(numbered('v'))
      await fault.hit()
      delay.remove()
      await assertStored(broker, await outcomes)
    },
  },

  'a first batch is at the old leader': {
    isCluster: true,
    async play(cluster, send, producers) {
      const fault = cluster.faults.delay('Produce', HELD_AT_OLD_LEADER_MS, ONCE)
      const outcomes = send(['first', 'then', ...numbered('v')])
      await fault.hit()
      await moveLeader(cluster)
      await nextMetadata(cluster)
      producers.goOn()
      await assertStored(cluster, await outcomes)
    },
  },

  'a first batch is too large': {
    isFor: (library, kind) => GUARDED.includes(library) && kind === 'idempotent',
    async play(broker, send, producers) {
      const fault = broker.faults.delay('Produce', HELD_MS, ONCE)
      const outcomes = send(['large', 'then', ...numbered('v')])
      await fault.hit()
      producers.goOn()
      const [large, ...others] = await outcomes
      assert.match(large.outcome, /^failed/)
      await assertStored(broker, others)
    },
  },

  'a first batch is too large for a new leader, and its transaction is aborted': {
    isCluster: true,
    isFor: (library, kind) => library === 'librdkafka' && kind === 'transactional',
    async play(cluster, send, producers) {
      await moveLeader(cluster)
      cluster.faults.delay('Produce', HELD_MS, ONCE)
      const outcomes = send(['large', ...numbered('v', 3), 'then'])
      // If librdkafka aborts before it has read all answers, it waits for message.timeout.ms.
      await eventually('the first batch is refused', () => refusals(cluster, 'MESSAGE_TOO_LARGE') > 0)
      await nextMetadata(cluster)
      producers.goOn()
      assert.match((await outcomes)[0].outcome, /^failed/)
      await assertStored(cluster, await send(numbered('next')))
    },
  },

  'the topic is created again': {
    isFor: (library) => GUARDED.includes(library),
    async play(broker, send) {
      await send(numbered('old'))
      for (let round = 0; round < RESETS; round++) {
        await broker.reset()
        await assertStored(broker, await send(numbered(`v${round}-`)))
      }
    },
  },

  'a client that knows the new topic needs no retry': {
    isFor: (library) => GUARDED.includes(library),
    async play(broker, send) {
      await send(numbered('old'))
      await broker.reset()
      await nextMetadata(broker)
      // The second request shows that the Java client has read the answer to the first.
      await nextMetadata(broker)
      await assertStored(broker, await send(numbered('v')))
      assert.equal(refusals(broker), 0)
    },
  },

  'a new leader has forgotten the producer': {
    isCluster: true,
    isFor: (library) => GUARDED.includes(library),
    async play(cluster, send) {
      const before = await send(numbered('old'))
      await assertStored(cluster, before)
      await cluster.clock.advance('2d')
      await eventually('the producer has expired', () => !cluster.activity.producers().some(isOfOrders))
      await moveLeader(cluster)
      await assertStored(cluster, [...before, ...(await send(numbered('v')))])
    },
  },
}

async function play({ isCluster, play: steps }, library, kind, note, env) {
  const nodes = await (isCluster ? startCluster({ brokers: 3, ...OPTIONS }) : startBroker(OPTIONS))
  const producers = new Producers(library, nodes, env)
  try {
    await producers.send(kind, 'other', ['ready'])
    await steps(nodes, (values) => producers.send(kind, 'orders', values), producers)
    note(`${refusals(nodes)} requests got NOT_LEADER_OR_FOLLOWER`)
  } finally {
    await producers.kill()
    await nodes.stop()
  }
}

for (const library of Object.keys(COMMANDS))
  for (const kind of GUARDED.includes(library) ? ['idempotent', 'transactional'] : ['idempotent'])
    for (const [name, one] of Object.entries(CASES))
      if (one.isFor?.(library, kind) ?? true)
        scenario(`${library}, ${kind}: ${name}`, ({ note }) => play(one, library, kind, note))

scenario('librdkafka, idempotent: a thread stalls with the first batch from the old leader', ({ note }) => {
  if (!existsSync(STALL)) throw new Skip('it needs Linux and a C compiler')
  // The stall outlasts a retry, and stays far below the guard's 250 ms, also on a busy machine.
  const env = { LD_PRELOAD: STALL, RDKAFKA_DEBUG: 'msg', RETRY_BACKOFF_MS: '10' }
  return play(CASES['a first batch is at the old leader'], 'librdkafka', 'idempotent', note, env)
})
