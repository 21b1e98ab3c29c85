import assert from 'node:assert/strict'
import * as fc from 'fast-check'
import t from 'tap'
import type { Partitions } from '../../../src/coordinator/group/modern/partitions.ts'
import { simpleAssignor } from '../../../src/coordinator/group/share/assignor.ts'

t.test(
  'the simple assignor gives every partition a member and every member a partition, and running it again changes nothing',
  async (t) => {
    const counts = fc.array(fc.integer({ min: 1, max: 6 }), { minLength: 2, maxLength: 2 })
    const subscriptions = fc.array(fc.subarray(['0', '1'], { minLength: 1 }), { minLength: 2, maxLength: 15 })
    const property = fc.property(counts, subscriptions, fc.boolean(), (sizes, given, isSame) => {
      const assignable = new Map(sizes.map((size, i) => [String(i), [...new Array(size).keys()]]))
      const topics = given.map((own) => (isSame ? given[0]! : own))
      const assign = (count: number, previous: readonly Partitions[]) =>
        simpleAssignor(
          topics.slice(0, count).map((topicIds, i) => ({
            memberId: `${i}`,
            instanceId: null,
            topicIds,
            previous: previous[i] ?? new Map(),
          })),
          assignable,
        )
      const targets = assign(topics.length, assign(topics.length - 1, []))
      for (const [i, target] of targets.entries()) {
        assert(target.size > 0 && [...target.keys()].every((topicId) => topics[i]!.includes(topicId)))
      }
      for (const topicId of new Set(topics.flat())) {
        const mostSharing = Math.ceil(topics.length / assignable.get(topicId)!.length)
        for (const partition of assignable.get(topicId)!) {
          const holders = targets.filter((target) => target.get(topicId)?.includes(partition)).length
          assert(holders >= 1 && holders <= mostSharing)
        }
      }
      const first = assign(topics.length, [])
      for (const [i, target] of assign(topics.length, first).entries()) {
        for (const [topicId, partitions] of first[i]!)
          assert(partitions.every((one) => target.get(topicId)?.includes(one)))
      }
    })
    await t.resolves(fc.assert(property, { numRuns: 100 }))
  },
)
