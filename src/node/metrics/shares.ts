import { ACKNOWLEDGE_TYPE } from '../../../protocol/share/state.ts'
import { counter, gauge, type Metric } from '../../base/metrics.ts'
import type { SharePartitions } from '../../replica/share/share-partitions.ts'

const GROUPS = 'kafka_server_sharegroupmetrics'
const PARTITIONS = 'kafka_server_sharepartitionmetrics'
const SESSIONS = 'kafka_server_sharesessioncache'

const ACK_TYPES = {
  Accept: ACKNOWLEDGE_TYPE.ACCEPT,
  Release: ACKNOWLEDGE_TYPE.RELEASE,
  Reject: ACKNOWLEDGE_TYPE.REJECT,
  Renew: ACKNOWLEDGE_TYPE.RENEW,
}

/** Returns the metrics of share groups in the partitions that this broker leads. */
export function shareMetrics(partitions: SharePartitions): Metric[] {
  const { acknowledged, expiredLocks, deadLetters, failedDeadLetters } = partitions.context.counters
  const byType = Object.entries(ACK_TYPES).map(([ackType, type]) => ({
    labels: { ackType },
    value: acknowledged[type]!,
  }))
  const inFlight = [...partitions.all()].reduce((sum, { inFlightCount }) => sum + inFlightCount, 0)
  return [
    gauge(`${SESSIONS}_sharesessionscount`, 'Share sessions of this broker.', partitions.sessions.size),
    gauge(
      `${PARTITIONS}_inflightmessagecount`,
      'Records from the first unfinished to the last delivered one.',
      inFlight,
    ),
    counter(`${PARTITIONS}_acquisitionlocktimeout_total`, 'Records whose lock has expired.', expiredLocks),
    counter(`${GROUPS}_recordacknowledgements_total`, 'Records that share consumers have acknowledged.', byType),
    counter(`${GROUPS}_deadletterqueuerecordcount_total`, 'Records written to dead-letter topics.', deadLetters),
    counter(
      `${GROUPS}_deadletterqueuefailedrecords_total`,
      'Records archived without their dead letter.',
      failedDeadLetters,
    ),
  ]
}
