import { counter, gauge, type Metric, type RecentValues } from '../../base/metrics.ts'
import type { PeerTraffic } from '../../net/peer.ts'
import type { MetadataQuorum } from '../../quorum/metadata-quorum.ts'

const RAFT = 'kafka_server_raftmetrics'
const CHANNEL = 'kafka_server_raftchannelmetrics'
const BROKER = 'kafka_server_brokermetadatametrics'

export interface QuorumMeasurements {
  /** The requests that this node has sent to the quorum. */
  readonly raftTraffic: PeerTraffic
  /** Recent measurements of how long an append to the metadata log took to be committed, in ms. */
  readonly commits: RecentValues
  /**
   * The durations of recent elections, in ms. An election's duration is the time during which this node knew no leader.
   */
  readonly elections: RecentValues
}

/** Returns this node's metrics for the metadata quorum, under the names that KRaft dashboards expect. */
export function quorumMetrics(
  quorum: MetadataQuorum,
  { commits, elections, raftTraffic }: QuorumMeasurements,
  nowMs: number,
): Metric[] {
  const { loader, answeringLeaderId, epoch, highWatermark, nextOffset, log, state, votedId, rates } = quorum
  const { offset } = loader.image
  return [
    gauge(`${RAFT}_current_state`, 'State of this node in the metadata quorum.', [
      { value: 1, labels: { current_state: state } },
    ]),
    gauge(`${RAFT}_current_vote`, 'Id of the node that has got the vote in this epoch, or -1.', votedId),
    gauge(`${RAFT}_append_records_rate`, 'Records per second appended as the leader.', rates.appended.measure(nowMs)),
    gauge(`${RAFT}_fetch_records_rate`, 'Records per second fetched from the leader.', rates.fetched.measure(nowMs)),
    counter(`${CHANNEL}_request_total`, 'Requests sent to the quorum.', raftTraffic.requests),
    counter(`${CHANNEL}_response_total`, 'Responses received from the quorum.', raftTraffic.responses),
    counter(`${CHANNEL}_outgoing_byte_total`, 'Bytes sent to the quorum.', raftTraffic.bytesOut),
    counter(`${CHANNEL}_incoming_byte_total`, 'Bytes received from the quorum.', raftTraffic.bytesIn),
    gauge(`${RAFT}_current_leader`, 'Id of the leader; -1 if none answers.', answeringLeaderId),
    gauge(`${RAFT}_current_epoch`, 'Epoch of the quorum.', epoch),
    gauge(`${RAFT}_high_watermark`, 'High watermark of the metadata log; -1 if unknown.', highWatermark),
    gauge(`${RAFT}_log_end_offset`, 'Next offset of the metadata log of this node.', nextOffset),
    gauge(`${RAFT}_log_end_epoch`, 'Epoch of the last batch in the metadata log.', log.latestEpoch),
    gauge(`${RAFT}_commit_latency_avg`, 'Average ms from an append to its commit.', commits.average(nowMs)),
    gauge(`${RAFT}_commit_latency_max`, 'Longest ms from an append to its commit.', commits.max(nowMs)),
    gauge(`${RAFT}_election_latency_avg`, 'Average ms without a known leader.', elections.average(nowMs)),
    gauge(`${RAFT}_election_latency_max`, 'Longest ms without a known leader.', elections.max(nowMs)),
    gauge(`${BROKER}_last_applied_record_offset`, 'Last metadata offset in the image.', offset),
    gauge(
      `${BROKER}_last_applied_record_lag`,
      'Committed metadata records that are not in the image yet.',
      quorum.imageLag,
    ),
  ]
}
