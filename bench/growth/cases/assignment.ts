import { ErrorCode, errorName } from '../../../protocol/errors.ts'
import { Harness } from '../../../test/coordinator/group/harness.ts'
import { median } from '../../numbers.ts'
import { cpuMs, type GrowthCase } from '../case.ts'

/**
 * The cases in this file measure the cost of computing the target assignment when one more member joins a consumer
 * group. There are twice as many topics as members, and each member subscribes to all topics.
 */

type Subscription = (names: string[]) => { subscribedTopicNames: string[]; subscribedTopicRegex?: string }

const byRegex: Subscription = () => ({ subscribedTopicNames: [], subscribedTopicRegex: 'topic-.*' })
const byName: Subscription = (names) => ({ subscribedTopicNames: names })

const growth = { n: 100, limit: { ratio: 12 } }
export const cases: Record<string, GrowthCase> = {
  joinByRegex: { ...growth, measure: (members) => joinMs(members, byRegex) },
  joinByTopicNames: { ...growth, measure: (members) => joinMs(members, byName) },
}

const ROUNDS = 9
/** How many members join per round. Several are needed, because a single join is too fast to measure. */
const JOINS = 5

async function joinMs(members: number, subscription: Subscription): Promise<number> {
  const g = await Harness.start({ config: { 'group.consumer.assignment.interval.ms': 1 } })
  const names = Array.from({ length: 2 * members }, (_, index) => `topic-${index}`)
  for (const name of names) g.setTopic(name, 1)
  const beat = async (memberId: string, epoch: number) => {
    const { errorCode } = (await g.now(g.beat(memberId, epoch, epoch === 0 ? subscription(names) : {})))!
    if (errorCode !== ErrorCode.NONE) throw new Error(`a heartbeat failed with ${errorName(errorCode)}`)
  }
  for (let index = 0; index < members; index++) await beat(`member-${index}`, 0)
  const times: number[] = []
  for (let round = 0; round < ROUNDS; round++) {
    let ms = 0
    for (let join = 0; join < JOINS; join++) {
      await g.time.run(1)
      ms += await cpuMs(() => beat('further', 0))
      await beat('further', -1)
    }
    times.push(ms / JOINS)
  }
  g.coordinator.shutdown()
  return median(times)
}
