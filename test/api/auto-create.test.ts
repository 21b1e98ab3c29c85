import t, { type Test } from 'tap'
import { ErrorCode } from '../../protocol/errors.ts'
import { createMissingTopic } from '../../src/api/auto-create.ts'
import type { Services } from '../../src/api/services.ts'
import { silentLogger } from '../../src/base/logger.ts'

/**
 * Auto-creates __consumer_offsets through a fake controller, and returns the replication factor of each creation
 * request that the controller received. `brokers` is the real number of brokers in the cluster. `known` is the number
 * of brokers in the requesting broker's metadata.
 */
async function askedFor(t: Test, { brokers, known }: { brokers: number; known: number }): Promise<number[]> {
  const asked: number[] = []
  const services = {
    config: {
      'offsets.topic.num.partitions': 50,
      'offsets.topic.replication.factor': 3,
    },
    fewestReplicas: () => 1,
    logger: silentLogger,
    image: () => ({ cluster: { brokers: new Map(Array.from({ length: known }, (_, id) => [id, {}])) } }),
    createTopic: async ({ replicationFactor }: { replicationFactor: number }) => {
      asked.push(replicationFactor)
      return { errorCode: replicationFactor > brokers ? ErrorCode.INVALID_REPLICATION_FACTOR : ErrorCode.NONE }
    },
  }
  t.equal(await createMissingTopic(services as unknown as Services, '__consumer_offsets'), ErrorCode.NONE)
  return asked
}

t.test(
  "an internal topic gets the highest replication factor that the cluster allows, up to the configured one, even if this broker's list of brokers is out of date",
  async (t) => {
    t.same(await askedFor(t, { brokers: 5, known: 1 }), [3])
    t.same(await askedFor(t, { brokers: 2, known: 2 }), [3, 2])
    t.same(await askedFor(t, { brokers: 1, known: 1 }), [3, 1])
    t.same(await askedFor(t, { brokers: 1, known: 9 }), [3, 2, 1])
  },
)
