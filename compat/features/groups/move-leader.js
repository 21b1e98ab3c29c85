import { API_KEY } from '../../../protocol/api/index.ts'
import { eventually } from '../../lib/runner.js'

/** Makes a node the leader of partition 0 of a topic that has a replica on each node. */
export async function moveLeader(cluster, nodes, topic, nodeId) {
  await cluster.waitForIsr(null)
  const replicas = [nodeId, ...nodes.all.map(({ id }) => id).filter((id) => id !== nodeId)]
  const topics = [{ name: topic, partitions: [{ partitionIndex: 0, replicas }] }]
  await cluster.any((peer) => peer.send(API_KEY.ALTER_PARTITION_REASSIGNMENTS, { topics }))
  await eventually(`node ${nodeId} leads ${topic}`, async () => {
    const topicPartitions = [{ topic, partitions: [0] }]
    await cluster.any((peer) => peer.send(API_KEY.ELECT_LEADERS, { electionType: 0, topicPartitions }))
    return (await cluster.partition(topic)).leader === nodeId
  })
}
