import { ErrorCode } from '../../../protocol/errors.ts'
import type { Partition } from '../partition.ts'
import type { PeerReader } from '../repair/peer-reader.ts'

/** These answers come after the check of the leader epoch, or from an Apache Kafka that will never tell. */
const WITHOUT_OBJECTION: ReadonlySet<number | undefined> = new Set([
  ErrorCode.NONE,
  ErrorCode.OFFSET_OUT_OF_RANGE,
  ErrorCode.CORRUPT_MESSAGE,
  ErrorCode.TOPIC_AUTHORIZATION_FAILED,
])

/** Returns whether all in-sync replicas, one of which would be the successor, are still in this leader's epoch (ADR 42). */
export async function confirmLeadership(partition: Partition, peers: PeerReader): Promise<boolean> {
  const { isr, leader, leaderEpoch } = partition
  const answers = await Promise.all(isr.filter((id) => id !== leader).map((id) => peers.probe(id, partition, -1)))
  return partition.leaderEpoch === leaderEpoch && answers.every((answer) => WITHOUT_OBJECTION.has(answer?.errorCode))
}
