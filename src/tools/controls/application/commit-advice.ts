// The settings are those of the table in docs/testing.md, which compat/shared runs.
import type { Link } from '../../../api/witness/facts.ts'
import type { Library } from '../../../base/request.ts'

/** Unlike a connection, it keeps no stopped node in memory. */
export interface Client {
  readonly clientId: string
  readonly library: Library | undefined
  readonly software: string | undefined
}

export const clientOf = ({ clientId, connection }: Link): Client => ({
  clientId,
  library: connection.library,
  software: connection.softwareName,
})

const SHORT_INTERVAL = 'set auto.commit.interval.ms=100'
const STORE_AFTER = `${SHORT_INTERVAL} and enable.auto.offset.store=false, and store each offset after the handler`

const OF_LIBRARY: Readonly<Partial<Record<Library, string>>> = {
  kafkajs: 'leave autoCommit on, without an interval or a threshold',
  Platformatic: 'set autocommit: false, and call message.commit() after the handler',
  Java: `unless Spring commits for you, ${SHORT_INTERVAL}, or with group.protocol=consumer set enable.auto.commit=false and call commitSync() after the handler`,
  librdkafka: STORE_AFTER,
  aiokafka: 'set enable_auto_commit=False, and call commit() after the handler',
  'kafka-python': 'set auto_commit_interval_ms=100',
  'franz-go': 'set kgo.DisableAutoCommit(), and call CommitRecords after the handler',
  Sarama: 'set Consumer.Offsets.AutoCommit.Interval to 100 ms, and call MarkMessage after the handler',
  'kafka-go': 'read with FetchMessage, and call CommitMessages after the handler',
}

/** Returns how a client commits soon after its handler, and never before it. */
export function commitAdvice(client: Client | undefined): string {
  const { clientId = '', library, software } = client ?? {}
  if (clientId.includes('-StreamThread-')) return 'in Kafka Streams, set commit.interval.ms=100'
  if (clientId.startsWith('faststream-')) return 'in FastStream, set ack_policy=AckPolicy.NACK_ON_ERROR'
  if (software === 'confluent-kafka-javascript') return `in ${software}, use eachMessage, and ${SHORT_INTERVAL}`
  if (software === 'confluent-kafka-python')
    return `in confluent-kafka, ${STORE_AFTER}; in Quix Streams, set commit_interval=0.1`
  const setting = library && OF_LIBRARY[library]
  return setting ? `in ${library}, ${setting}` : 'commit each record after its handler'
}

/** These commit a record only after its handler has returned, whatever their interval. */
const COMMIT_AFTER_HANDLER: readonly (Library | undefined)[] = ['kafkajs', 'kafka-python']

/** Returns undefined if no setting of the client's library can be the cause of an early commit. */
export const earlyCommitAdvice = (client: Client | undefined): string | undefined =>
  COMMIT_AFTER_HANDLER.includes(client?.library) ? undefined : commitAdvice(client)
