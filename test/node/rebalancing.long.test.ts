import t from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { startCluster } from '../../src/entry/library/start-cluster.ts'
import { batchOf, valuesOf, Wire } from '../api/harness.ts'
import { until } from '../until.ts'

const PARTITIONS = 12
const TOPIC = 'orders'

t.test(
  'partitions move off a dead broker and back to it when it returns, without losing acknowledged records',
  async (t) => {
    const cluster = await startCluster({
      brokers: 4,
      topics: { [TOPIC]: { partitions: PARTITIONS, replicationFactor: 3 } },
      config: {
        'odradek.rebalance.enable': 'true',
        'odradek.rebalance.delay.ms': '1000',
        'min.insync.replicas': '2',
        'replica.lag.time.max.ms': '3000',
      },
    })
    t.teardown(() => cluster.stop())
    const ask = async <T>(id: number, request: (wire: Wire) => Promise<T>): Promise<T> => {
      const wire = await Wire.open(cluster.node(id).port)
      try {
        return await request(wire)
      } finally {
        wire.close()
      }
    }
    const partitions = async () => {
      const { topics } = await ask(1, (wire) => wire.send(API_KEY.METADATA, 9, { topics: [{ name: TOPIC }] }))
      return topics[0]!.partitions.toSorted((one, other) => one.partitionIndex - other.partitionIndex)
    }
    const produce = async (value: string): Promise<void> => {
      const leaders = (await partitions()).map(({ leaderId }) => leaderId)
      for (const [index, leader] of leaders.entries()) {
        const topicData = [{ name: TOPIC, partitionData: [{ index, records: batchOf([value]) }] }]
        const send = () =>
          ask(leader, (wire) => wire.send(API_KEY.PRODUCE, 9, { acks: -1, timeoutMs: 20_000, topicData }))
        t.equal((await send()).responses[0]!.partitionResponses[0]!.errorCode, 0)
      }
    }
    const counts = (found: Awaited<ReturnType<typeof partitions>>) => ({
      held: [1, 2, 3, 4].map((id) => found.filter(({ replicaNodes }) => replicaNodes.includes(id)).length),
      led: [1, 2, 3, 4].map((id) => found.filter(({ leaderId }) => leaderId === id).length),
      inSync: found.every(({ isrNodes, replicaNodes }) => isrNodes.length === replicaNodes.length),
    })
    const untilCounts = (wanted: ReturnType<typeof counts>) =>
      until(async () => JSON.stringify(counts(await partitions())) === JSON.stringify(wanted))

    await produce('before')
    await cluster.node(4).kill()
    await untilCounts({ held: [12, 12, 12, 0], led: [4, 4, 4, 0], inSync: true })
    t.pass('broker 4 has no partitions')
    await produce('without broker 4')
    await cluster.node(4).start()
    await untilCounts({ held: [9, 9, 9, 9], led: [3, 3, 3, 3], inSync: true })
    t.pass('partitions are even')
    await produce('after')
    for (const { partitionIndex, leaderId } of await partitions()) {
      const fetched = { partition: partitionIndex, fetchOffset: 0, partitionMaxBytes: 1 << 20 }
      const request = {
        maxWaitMs: 0,
        minBytes: 0,
        topics: [{ topic: TOPIC, partitions: [fetched] }],
        forgottenTopicsData: [],
      }
      const { responses } = await ask(leaderId, (wire) => wire.send(API_KEY.FETCH, 11, request))
      t.same(valuesOf(responses[0]!.partitions[0]!.records!), ['before', 'without broker 4', 'after'])
    }
  },
)
