import assert from 'node:assert/strict'
import * as fc from 'fast-check'
import t from 'tap'
import { ErrorCode } from '../../../protocol/errors.ts'
import { ASSIGNORS } from '../../../src/coordinator/group/consumer/assignors/names.ts'
import type { PartitionList, Partitions } from '../../../src/coordinator/group/modern/partitions.ts'
import { Harness } from './harness.ts'

const keysOf = (list: PartitionList) =>
  list.flatMap(({ topicId, partitions }) => partitions.map((p) => `${topicId}:${p}`))
const keysOfTarget = (target: Partitions) =>
  keysOf([...target].map(([topicId, partitions]) => ({ topicId, partitions })))

t.test(
  'the assignors give each partition to exactly one subscriber, and the uniform assignor moves as few partitions as possible to balance the group',
  async (t) => {
    const counts = fc.array(fc.integer({ min: 1, max: 12 }), { minLength: 3, maxLength: 3 })
    const subscriptions = fc.array(fc.subarray(['0', '1', '2']), { minLength: 2, maxLength: 7 })
    const property = fc.property(counts, subscriptions, fc.boolean(), (sizes, given, isSame) => {
      const partitionCounts = new Map(sizes.map((size, i) => [String(i), size]))
      const topics = given.map((own) => (isSame ? given[0]! : own))
      const members = (previous: readonly Partitions[]) =>
        topics.map((topicIds, i) => ({
          memberId: `m${i}`,
          instanceId: null,
          topicIds,
          previous: previous[i] ?? new Map(),
        }))
      for (const [name, assign] of ASSIGNORS) {
        const before = assign(members([]).slice(0, -1), partitionCounts)
        const targets = assign(members(before), partitionCounts)
        const all = targets.flatMap(keysOfTarget)
        assert.equal(new Set(all).size, all.length)
        assert.equal(
          all.length,
          [...new Set(topics.flat())].reduce((sum, id) => sum + partitionCounts.get(id)!, 0),
        )
        const loads = targets.map((target) => keysOfTarget(target).length)
        for (const [i, target] of targets.entries()) {
          for (const topicId of target.keys()) {
            assert.ok(topics[i]!.includes(topicId))
            assert.ok(
              name === 'range' || topics.every((own, j) => !own.includes(topicId) || loads[i]! <= loads[j]! + 1),
            )
          }
          const kept = before[i] && keysOfTarget(before[i])
          if (name === 'uniform' && isSame && kept) assert.ok(keysOfTarget(target).every((key) => kept.includes(key)))
        }
      }
    })
    await t.resolves(fc.assert(property, { numRuns: 300 }))
  },
)

/** A client that sends all fields in each heartbeat, and gives up its partitions when it is fenced. */
class Client {
  epoch = 0
  owned: PartitionList = []
  topics = ['orders']
  readonly id: string

  constructor(id: string) {
    this.id = id
  }

  async beat(g: Harness, isResponseLost: boolean): Promise<void> {
    const topicPartitions = this.owned.map(({ topicId, partitions }) => ({ topicId, partitions: [...partitions] }))
    const fields = { rebalanceTimeoutMs: 600_000, subscribedTopicNames: this.topics, topicPartitions }
    const response = (await g.now(g.beat(this.id, this.epoch, fields)))!
    if (isResponseLost || response.errorCode === ErrorCode.COORDINATOR_NOT_AVAILABLE) return
    this.epoch = response.memberEpoch
    this.owned = response.assignment?.topicPartitions ?? []
  }

  async leave(g: Harness): Promise<void> {
    this.epoch = 0
    this.owned = []
    await g.now(g.beat(this.id, -1))
  }
}

const STEPS = ['beat', 'beat', 'beat', 'lose', 'leave', 'subscribe', 'fail', 'restart', 'grow', 'wait'] as const

t.test(
  'despite lost responses and failed writes, no partition ever has two owners and the group becomes stable',
  async (t) => {
    const step = fc.tuple(fc.constantFrom(...STEPS), fc.nat(3), fc.subarray(['orders', 'payments']))
    const property = fc.property(fc.array(step, { maxLength: 40, size: 'max' }), async (steps) => {
      let g = await Harness.start()
      const clients = ['a', 'b', 'c', 'd'].map((id) => new Client(id))
      const ownedKeys = () => clients.flatMap(({ owned }) => keysOf(owned))
      for (const [what, place, topics] of steps) {
        const client = clients[place]!
        const partitions = g.topics.get('orders')!.partitions
        if (what === 'beat' || what === 'lose') await client.beat(g, what === 'lose')
        if (what === 'leave') await client.leave(g)
        if (what === 'subscribe') client.topics = topics
        if (what === 'fail') g.log.failNext = ErrorCode.NOT_ENOUGH_REPLICAS
        if (what === 'restart') g = await g.restart()
        if (what === 'wait') await g.time.run(1000)
        g.setTopic('orders', partitions + (what === 'grow' ? 1 : 0))
        assert.equal(new Set(ownedKeys()).size, ownedKeys().length)
      }
      for (let round = 0; round < 6; round++) {
        for (const client of clients) await client.beat(g, false)
        await g.time.run(1000)
      }
      assert.equal(g.coordinator.consumers.describe('g').groupState, 'Stable')
      const subscribed = [...new Set(clients.flatMap(({ topics }) => topics))]
      const expected = subscribed.reduce((sum, name) => sum + g.topics.get(name)!.partitions, 0)
      assert.deepEqual([ownedKeys().length, new Set(ownedKeys()).size], [expected, expected])
    })
    await t.resolves(fc.assert(property, { numRuns: 40 }))
  },
)
