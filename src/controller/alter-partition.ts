import type { AlterPartitionRequest, AlterPartitionResponse } from '../../protocol/api/56-alter-partition.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import type { MetadataRecord } from '../../protocol/metadata/index.ts'
import {
  isActive,
  LEADER_RECOVERY,
  type MetadataImage,
  type PartitionImage,
  type TopicImage,
} from '../metadata/image.ts'
import type { RecordValue } from '../metadata/record.ts'
import { changedPartition } from '../metadata/topics-delta.ts'
import { isAcceptable, topicChange } from './leadership.ts'
import { changePartition } from './partition-change.ts'
import type { Decision, DecisionConfig } from './ports.ts'

type Response = typeof AlterPartitionResponse.Input
type Wanted = AlterPartitionRequest['topics'][number]['partitions'][number]

/**
 * A member of a proposed ISR: a broker id, and the broker epoch from that broker's last Fetch request. The controller
 * checks that the epoch is still current, unless the epoch is -1.
 */
type Member = Wanted['newIsrWithEpochs'][number]

/** First version in which ISR members carry broker epochs (KIP-903). */
const EPOCHS_SINCE = 3

/**
 * Accepts or refuses the ISR changes that a leader proposes, separately for each partition (KIP-497).
 *
 * A leader with a damaged log proposes an ISR without itself to hand over, which Apache Kafka refuses. The ISR then
 * stays as it is, because the end of that leader's log is whole.
 */
export function alterPartition(
  image: MetadataImage,
  request: AlterPartitionRequest,
  version: number,
  config: DecisionConfig,
): Decision<Response> {
  const broker = image.cluster.brokers.get(request.brokerId)
  if (broker === undefined || BigInt(broker.epoch) !== request.brokerEpoch)
    return { records: [], response: { throttleTimeMs: 0, errorCode: ErrorCode.STALE_BROKER_EPOCH, topics: [] } }
  const records: MetadataRecord[] = []
  /**
   * The new state of each partition that this request has changed so far. If the request names a partition twice, the
   * second change is checked against this new state.
   */
  const changed = new Map<PartitionImage, PartitionImage>()
  const topics = request.topics.map(({ topicId, partitions }) => {
    const topic = image.topics.byId.get(topicId)
    return {
      topicId,
      partitions: partitions.map((wanted) => {
        const isr = version >= EPOCHS_SINCE ? wanted.newIsrWithEpochs : wanted.newIsr.map(unchecked)
        const before = topic?.partitions.get(wanted.partitionIndex)
        if (topic === undefined) return refused(wanted, ErrorCode.UNKNOWN_TOPIC_ID)
        if (before === undefined) return refused(wanted, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
        const partition = changed.get(before) ?? before
        const errorCode = problemOf(image, partition, wanted, isr, request.brokerId)
        if (errorCode !== ErrorCode.NONE) return refused(wanted, errorCode)
        const { record, after } = accept(image, topic, partition, wanted, isr, config)
        if (record) records.push(record)
        changed.set(before, after)
        // An ISR change can complete a reassignment, and with it change the leader. NEW_LEADER_ELECTED tells the broker
        // that sent this request that it is no longer the leader.
        return after.leader === partition.leader ? accepted(after) : refused(wanted, ErrorCode.NEW_LEADER_ELECTED)
      }),
    }
  })
  return { records, response: { throttleTimeMs: 0, errorCode: ErrorCode.NONE, topics }, mayBeSplit: true }
}

const unchecked = (brokerId: number): Member => ({ brokerId, brokerEpoch: -1n })

/**
 * Validates a proposed ISR change and returns the first error found. The checks run in the same order as in Apache
 * Kafka.
 */
function problemOf(
  image: MetadataImage,
  partition: PartitionImage,
  wanted: Wanted,
  isr: readonly Member[],
  sender: number,
): ErrorCode {
  const { leaderEpoch, partitionEpoch } = partition
  if (wanted.leaderEpoch > leaderEpoch || wanted.partitionEpoch > partitionEpoch) return ErrorCode.NOT_CONTROLLER
  if (wanted.leaderEpoch < leaderEpoch) return ErrorCode.FENCED_LEADER_EPOCH
  if (partition.leader !== sender) return ErrorCode.INVALID_REQUEST
  if (wanted.partitionEpoch < partitionEpoch) return ErrorCode.INVALID_UPDATE_VERSION
  const ids = isr.map(({ brokerId }) => brokerId)
  const isSet = new Set(ids).size === ids.length && ids.every((id) => partition.replicas.includes(id))
  if (!isSet || ids.length === 0) return ErrorCode.INVALID_REQUEST
  if (!ids.includes(sender))
    return successors(image, partition, isr).length > 0 ? ErrorCode.NONE : ErrorCode.ELIGIBLE_LEADERS_NOT_AVAILABLE
  const recovering = wanted.leaderRecoveryState === LEADER_RECOVERY.RECOVERING
  if (recovering && (ids.length > 1 || partition.leaderRecoveryState === LEADER_RECOVERY.RECOVERED))
    return ErrorCode.INVALID_REQUEST
  if (!isr.every((member) => isEligible(image, member))) return ErrorCode.INELIGIBLE_REPLICA
  // A replica may join the ISR only if the metadata shows it in an online log directory. Otherwise the controller could
  // not elect it as leader. For example, after a disk is replaced, the replica must wait until its broker has reported
  // the new directory.
  const joining = ids.filter((id) => !partition.isr.includes(id))
  return joining.every((id) => isAcceptable(image, partition, id)) ? ErrorCode.NONE : ErrorCode.INELIGIBLE_REPLICA
}

/**
 * Returns whether a follower may be in the ISR. The follower must be live, and must not have restarted since it last
 * fetched from the leader. A restart is detected by a change in the broker epoch (KIP-903).
 */
const isEligible = (image: MetadataImage, { brokerId, brokerEpoch }: Member): boolean =>
  isActive(image, brokerId) &&
  (brokerEpoch === -1n || BigInt(image.cluster.brokers.get(brokerId)!.epoch) === brokerEpoch)

/** Returns the members of a proposed ISR that can take over from the leader. They must be in sync already. */
const successors = (image: MetadataImage, partition: PartitionImage, isr: readonly Member[]): number[] =>
  isr
    .filter((member) => isEligible(image, member))
    .map(({ brokerId }) => brokerId)
    .filter((id) => partition.isr.includes(id) && isAcceptable(image, partition, id))

function accept(
  image: MetadataImage,
  topic: TopicImage,
  partition: PartitionImage,
  wanted: Wanted,
  isr: readonly Member[],
  config: DecisionConfig,
) {
  const ids = isr.map(({ brokerId }) => brokerId)
  const record = changePartition({
    ...topicChange(image, topic, config),
    partition,
    ...(ids.includes(partition.leader)
      ? { isr: ids, leaderRecoveryState: wanted.leaderRecoveryState }
      : { favored: successors(image, partition, isr) }),
    isAcceptable: (id) => isAcceptable(image, partition, id),
  })
  const after = record ? changedPartition(partition, record.value as RecordValue<'PartitionChangeRecord'>) : partition
  return { record, after }
}

const accepted = ({ index, leader, leaderEpoch, isr, leaderRecoveryState, partitionEpoch }: PartitionImage) => ({
  partitionIndex: index,
  errorCode: ErrorCode.NONE,
  leaderId: leader,
  leaderEpoch,
  isr: [...isr],
  leaderRecoveryState,
  partitionEpoch,
})

const refused = ({ partitionIndex }: Wanted, errorCode: ErrorCode) => ({
  partitionIndex,
  errorCode,
  leaderId: 0,
  leaderEpoch: 0,
  isr: [],
  partitionEpoch: 0,
})
