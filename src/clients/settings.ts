// The settings of each client library, for the advice of chaos, the waits and the findings. A plain start does not load
// this file (ADR 1).

/** What is known of the client that the advice is for. */
export interface AdvisedClient {
  readonly clientId: string
  readonly library: string | null | undefined
  /** Its name in ApiVersions. */
  readonly software?: string | null | undefined
  readonly groupIds?: ReadonlySet<string>
}

/**
 * Maps each client library or framework to advice on how to fix one mistake, such as producing without idempotence. An unlisted
 * library gets the entry `other`, or else the entry `Java` with a remark that says so.
 */
type Remedies = ({ readonly other: string } | { readonly Java: string }) & Readonly<Record<string, string>>

const JAVA_NAMES = "These are the Java client's names; look for their equivalents in your library."

const IDEMPOTENCE: Remedies = {
  Java: 'Set enable.idempotence=true.',
  librdkafka: 'Set enable.idempotence=true.',
  NestJS:
    "Put producer: { idempotent: true, maxInFlightRequests: 1 } into the client's options, and await each emit().",
  Platformatic: 'Create the producer with idempotent: true.',
  'kafka-go': 'The Writer of kafka-go has no idempotence. Let the readers tolerate repeats, and pass --allow doubled.',
  kafkajs: 'Create the producer with idempotent: true and maxInFlightRequests: 1, and await each send().',
  Sarama: 'Set Producer.Idempotent = true, Producer.RequiredAcks = sarama.WaitForAll and Net.MaxOpenRequests = 1.',
  'franz-go': 'Remove the option kgo.DisableIdempotentWrite().',
  aiokafka: 'Create the producer with enable_idempotence=True.',
  'kafka-python': 'Create the producer with enable_idempotence=True.',
}

const SHORT_INTERVAL = 'set auto.commit.interval.ms=100'
const STORE_AFTER = `${SHORT_INTERVAL} and enable.auto.offset.store=false, and store each offset after the handler`

const REMEDIES = {
  acks: {
    Java: 'Set acks=all.',
    librdkafka: 'Set acks=all.',
    NestJS: "Remove send.acks from the client's options.",
    Platformatic: 'Pass acks: -1 to send(), or create the producer with idempotent: true.',
    'kafka-go': 'Give the Writer RequiredAcks: kafka.RequireAll.',
    kafkajs: 'Pass acks: -1 to send(), or leave acks out.',
    Sarama: 'Set Producer.RequiredAcks = sarama.WaitForAll.',
    'franz-go': 'Use the option kgo.RequiredAcks(kgo.AllISRAcks()).',
    aiokafka: "Create the producer with acks='all'.",
    'kafka-python': "Create the producer with acks='all'.",
  },
  topic: { other: 'Give the topic three replicas, min.insync.replicas=2 and unclean.leader.election.enable=false.' },
  sequence: {
    other: 'The client library is at fault, since it used one sequence number for different records. Upgrade it.',
    kafkajs:
      'kafkajs reuses the sequence numbers of a failed send. Await each send(), and repeat it until it succeeds.',
  },
  idempotence: IDEMPOTENCE,
  ownRetry: {
    Java: 'Leave retries to the idempotent producer: raise delivery.timeout.ms, and do not send a failed record again.',
    librdkafka:
      'Leave retries to the idempotent producer: raise message.timeout.ms, and do not produce a failed record again. Set max.in.flight=1, since librdkafka itself can double a record when a leader changes.',
    kafkajs:
      'Leave retries to the idempotent producer: raise retry.retries, set maxInFlightRequests: 1, and await each send().',
  },
  errors: {
    other: 'Check the result of every send, and let the producer retry for longer.',
    Java: 'Check the Future or the callback of every send(), leave retries at its default, and raise delivery.timeout.ms.',
    librdkafka: 'Check every delivery report, leave retries at its default, and raise message.timeout.ms.',
    kafkajs: 'Await every send() and handle its rejection, and raise retry.retries.',
    Sarama: 'Read the channel Errors(), or check the result of SendMessage, and raise Producer.Retry.Max.',
    'kafka-go': "Check the error of WriteMessages, leave Async off, and raise the Writer's MaxAttempts.",
    NestJS: 'Await lastValueFrom() of every emit(), and raise client.retry.retries.',
    aiokafka: 'Await send_and_wait(), and create the producer with enable_idempotence=True.',
    'franz-go': 'Check the error in the promise of Produce, and remove the limit kgo.RecordRetries.',
  },
  seek: {
    other: 'Commit the offset of each record after it is processed, and do not seek past records.',
    Sarama: 'Call session.MarkMessage() for each record after it is processed, and mark no later offset.',
  },
  earliest: {
    Java: 'Set auto.offset.reset=earliest.',
    librdkafka: 'Set auto.offset.reset=earliest.',
    kafkajs: 'Subscribe with fromBeginning: true.',
    NestJS: "Put subscribe: { fromBeginning: true } into the microservice's options.",
    Platformatic: "Pass mode: 'committed' and fallbackMode: 'earliest' to consume().",
    Sarama: 'Set Consumer.Offsets.Initial = sarama.OffsetOldest.',
    'kafka-go': 'Give the Reader StartOffset: kafka.FirstOffset.',
    'franz-go':
      'Use the option kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), and no other kgo.ConsumeStartOffset.',
    aiokafka: "Create the consumer with auto_offset_reset='earliest'.",
    'kafka-python': "Create the consumer with auto_offset_reset='earliest'.",
  },
  shareEarliest: { other: 'Set the group config share.auto.offset.reset=earliest.' },
  readCommitted: {
    Java: 'Set isolation.level=read_committed.',
    librdkafka: 'Set isolation.level=read_committed.',
    kafkajs: 'Create the consumer without readUncommitted.',
    Platformatic: 'Create the consumer without isolationLevel.',
    'kafka-go': 'The Reader of kafka-go returns aborted records even with ReadCommitted. Read with franz-go or Sarama.',
    Sarama: 'Set Consumer.IsolationLevel = sarama.ReadCommitted.',
    'franz-go': 'Use the option kgo.FetchIsolationLevel(kgo.ReadCommitted()).',
    aiokafka: "Create the consumer with isolation_level='read_committed'.",
    'kafka-python': "Create the consumer with isolation_level='read_committed'.",
  },
  shareReadCommitted: { other: 'Set the group config share.isolation.level=read_committed.' },
  acknowledgeLast: {
    Java: 'Set share.acknowledgement.mode=explicit, and call acknowledge() only after the record is processed and its send has succeeded.',
  },
  commitLast: {
    NestJS:
      'Await the processing and lastValueFrom() of its emit() inside the handler, since NestJS commits when the handler returns.',
    Platformatic:
      'Consume with autocommit: false, and await message.commit() only after the processing and its send().',
    Sarama: 'Call session.MarkMessage() only after the record is processed and SendMessage has succeeded.',
    'kafka-go':
      'Read with FetchMessage instead of ReadMessage, and call CommitMessages only after WriteMessages has succeeded.',
    'franz-go': 'Use the option kgo.DisableAutoCommit(), and call CommitRecords only after ProduceSync has succeeded.',
    aiokafka:
      'Create the consumer with enable_auto_commit=False. Await the processing and its send_and_wait(), and then consumer.commit().',
    'kafka-python':
      'Create the consumer with enable_auto_commit=False, and call commit() only after send().get() has succeeded.',
    Java: 'Set enable.auto.commit=false, and call commitSync() only after the records are processed and their sends have succeeded.',
    librdkafka:
      'Set enable.auto.offset.store=false, and store an offset only after its record is processed and the output is delivered.',
    kafkajs:
      'Await the processing and its send() inside eachMessage, and call commitOffsets() or resolveOffset() only afterwards.',
  },
  keepReading: {
    other: 'Check that the program subscribes to this topic, and that its consumer keeps polling after an error.',
  },
  transaction: {
    'kafka-go':
      'The Writer of kafka-go has no transactions. Let the readers tolerate repeats, and leave out --exactly-once.',
    aiokafka:
      'Give the producer a transactional_id and the consumer enable_auto_commit=False, and commit with send_offsets_to_transaction().',
    Sarama:
      'Set Producer.Transaction.ID on an idempotent producer, and commit with AddMessageToTxn() between BeginTxn() and CommitTxn().',
    'franz-go': 'Consume and produce in a kgo.GroupTransactSession.',
    Java: 'Set transactional.id and isolation.level=read_committed, and commit with sendOffsetsToTransaction(). In Kafka Streams, set processing.guarantee=exactly_once_v2.',
    librdkafka: 'Set transactional.id and enable.auto.commit=false, and commit with send_offsets_to_transaction().',
    kafkajs:
      'Write the output in producer.transaction(), commit with transaction.sendOffsets(), and run the consumer with autoCommit: false.',
  },
  effectOnce: {
    other:
      'Kafka may deliver a record again. Store the offset together with the effect, or make the effect idempotent.',
  },
  keepPolling: {
    other: 'Keep polling after an error, and rejoin the group after a rebalance or a failed commit.',
    Java: 'Keep calling poll() after a CommitFailedException, a RebalanceInProgressException or a TimeoutException.',
    librdkafka: 'Keep polling after an error that is not fatal, and create a new client after a fatal error.',
    NestJS: "Let consumer.retry.restartOnFailure in the microservice's options return true.",
    kafkajs: 'Listen to consumer.events.CRASH and run the consumer again, or let retry.restartOnFailure return true.',
  },
  /** A clause on how to commit soon after the handler, and never before it. compat/features/shared-application runs these settings. */
  commitSoon: {
    other: 'commit each record after its handler',
    kafkajs: 'in kafkajs, leave autoCommit on, without an interval or a threshold',
    Platformatic: 'in Platformatic, set autocommit: false, and call message.commit() after the handler',
    Java: `in Java, unless Spring commits for you, ${SHORT_INTERVAL}, or with group.protocol=consumer set enable.auto.commit=false and call commitSync() after the handler`,
    'Kafka Streams': 'in Kafka Streams, set commit.interval.ms=100',
    librdkafka: `in librdkafka, ${STORE_AFTER}`,
    'confluent-kafka-javascript': `in confluent-kafka-javascript, use eachMessage, and ${SHORT_INTERVAL}`,
    'confluent-kafka-python': `in confluent-kafka, ${STORE_AFTER}; in Quix Streams, set commit_interval=0.1`,
    FastStream: 'in FastStream, set ack_policy=AckPolicy.NACK_ON_ERROR, or before version 0.6 auto_commit=False',
    aiokafka: 'in aiokafka, set enable_auto_commit=False, and call commit() after the handler',
    'kafka-python': 'in kafka-python, set auto_commit_interval_ms=100',
    'franz-go': 'in franz-go, set kgo.DisableAutoCommit(), and call CommitRecords after the handler',
    Sarama: 'in Sarama, set Consumer.Offsets.AutoCommit.Interval to 100 ms, and call MarkMessage after the handler',
    'kafka-go': 'in kafka-go, read with FetchMessage, and call CommitMessages after the handler',
  },
  /** The name of the setting after which a busy member loses its place in the group. */
  handlerLimit: {
    other: 'max.poll.interval.ms (kafkajs: sessionTimeout)',
    Java: 'max.poll.interval.ms',
    librdkafka: 'max.poll.interval.ms',
    kafkajs: 'sessionTimeout',
    NestJS: 'consumer.sessionTimeout',
    Platformatic: 'sessionTimeout',
    aiokafka: 'max_poll_interval_ms',
    'kafka-python': 'max_poll_interval_ms',
    'franz-go': 'kgo.RebalanceTimeout',
    Sarama: 'Consumer.Group.Rebalance.Timeout',
  },
} satisfies Record<string, Remedies>

export type Fault = keyof typeof REMEDIES

/** A broker cannot tell Spring Kafka from the Java client, so the advice for Java also covers Spring's listeners. */
const IN_SPRING: Partial<Record<Fault, string>> = {
  commitLast:
    'With Spring Kafka, instead do the work inside the @KafkaListener method, and end it with send(...).join().',
  transaction: 'With Spring Boot, instead set spring.kafka.producer.transaction-id-prefix.',
  keepPolling: "With Spring Kafka, check that no error handler stops the listener's container.",
}

/** NestJS has client ids of its own, and adds `-server` to the client id and the group id that a microservice sets. */
const isNestJs = ({ clientId, groupIds = new Set() }: AdvisedClient): boolean =>
  clientId.startsWith('nestjs-') || (groupIds.size > 0 && [clientId, ...groupIds].every((id) => id.endsWith('-server')))

function frameworkOf(client: AdvisedClient): string | null {
  if (client.library === 'kafkajs' && isNestJs(client)) return 'NestJS'
  if (client.clientId.includes('-StreamThread-')) return 'Kafka Streams'
  if (client.clientId.startsWith('faststream-')) return 'FastStream'
  return client.software?.startsWith('confluent-') ? client.software : null
}

/** Returns the advice for fixing a fault, worded with the setting names of the client's library. */
export function remedyFor(fault: Fault, client: AdvisedClient | undefined): string {
  const remedies = new Map<string | null, string>(Object.entries(REMEDIES[fault]))
  const library = client?.library ?? null
  if (library === 'Java' && fault in IN_SPRING) return `${remedies.get(library)}\n${IN_SPRING[fault]}`
  const ofFramework = client && remedies.get(frameworkOf(client))
  return ofFramework ?? remedies.get(library) ?? remedies.get('other') ?? `${remedies.get('Java')} ${JAVA_NAMES}`
}

/** The Reader of kafka-go sends heartbeats and rejoins in the background, however long its handler takes. */
export const limitsHandler = (library: AdvisedClient['library']): boolean => library !== 'kafka-go'

/** These commit a record only after its handler has returned, whatever their interval. */
const COMMIT_AFTER_HANDLER: readonly AdvisedClient['library'][] = ['kafkajs', 'kafka-python']

/** Returns undefined if no setting of the client's library can be the cause of an early commit. */
export const remedyForEarlyCommit = (client: AdvisedClient | undefined): string | undefined =>
  COMMIT_AFTER_HANDLER.includes(client?.library) ? undefined : remedyFor('commitSoon', client)

export const remedyForSkip = (client: AdvisedClient | undefined): string =>
  `${remedyFor('seek', client)} ${remedyFor('earliest', client)}`
