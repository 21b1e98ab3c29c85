import { API_KEY } from '../../../protocol/api/index.ts'
import { createSystem } from '../../../src/base/system/create-system.ts'
import { startBroker } from '../../../src/entry/library/start-broker.ts'
import { Peer } from '../../../src/net/peer.ts'
import { median } from '../../numbers.ts'
import type { GrowthCase } from '../case.ts'

export const cases: Record<string, GrowthCase> = {
  topicBesideGroups: { n: 10_000, limit: { ratio: 2 }, measure: topicBesideGroupsMs },
}

const COMMITS_AT_ONCE = 50
const ROUNDS = 15

/**
 * Returns the median time to create and delete a topic, on a broker where `groups` consumer groups have committed
 * offsets for a different topic.
 */
async function topicBesideGroupsMs(groups: number): Promise<number> {
  const broker = await startBroker({ host: '127.0.0.1', topics: ['orders'] })
  const options = { system: createSystem(), address: { host: '127.0.0.1', port: broker.port }, clientId: 'bench' }
  const peers = await Promise.all(Array.from({ length: COMMITS_AT_ONCE }, () => Peer.connect(options)))
  const admin = peers[0]!
  try {
    await admin.send(API_KEY.FIND_COORDINATOR, { coordinatorKeys: ['any'] })
    const topics = [{ name: 'orders', partitions: [{ partitionIndex: 0, committedOffset: 0, committedMetadata: '' }] }]
    let next = 0
    const commit = async (peer: Peer) => {
      while (next < groups) {
        const request = { groupId: `group-${next++}`, memberId: '', topics }
        const { errorCode } = (await peer.send(API_KEY.OFFSET_COMMIT, request, { version: 8 })).topics[0]!
          .partitions[0]!
        if (errorCode !== 0) throw new Error(`OffsetCommit failed with error ${errorCode}`)
      }
    }
    await Promise.all(peers.map(commit))
    const times: number[] = []
    for (let round = 0; round < ROUNDS; round++) {
      const topic = { name: `short-${round}`, numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }
      const startMs = performance.now()
      await admin.send(API_KEY.CREATE_TOPICS, { topics: [topic], timeoutMs: 10_000 })
      await admin.send(API_KEY.DELETE_TOPICS, { topicNames: [topic.name], timeoutMs: 10_000 }, { version: 5 })
      times.push(performance.now() - startMs)
    }
    return median(times)
  } finally {
    for (const peer of peers) peer.close()
    await broker.stop()
  }
}
