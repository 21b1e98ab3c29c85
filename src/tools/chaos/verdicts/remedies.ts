import { type Client, likelyLibrary } from '../evidence/clients.ts'

/**
 * Maps each client library to advice on how to fix one mistake, such as producing without idempotence. The entry
 * `other` is for unlisted libraries, and uses Apache Kafka's setting names.
 */
type Remedies = { readonly other: string } & Readonly<Record<string, string>>

const IDEMPOTENCE: Remedies = {
  other: 'Set enable.idempotence=true.',
  kafkajs: 'Create the producer with idempotent: true and maxInFlightRequests: 1, and await each send().',
  Sarama: 'Set Producer.Idempotent = true and Net.MaxOpenRequests = 1.',
  'franz-go': 'Remove the option kgo.DisableIdempotentWrite().',
  aiokafka: 'Create the producer with enable_idempotence=True.',
  'kafka-python': 'Create the producer with enable_idempotence=True.',
}

const REMEDIES = {
  acks: {
    other: 'Set acks=all.',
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
    other:
      'Leave retries to the idempotent producer: raise delivery.timeout.ms, and do not send a failed record again.',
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
    'franz-go': 'Check the error in the promise of Produce, and remove the limit kgo.RecordRetries.',
  },
  seek: {
    other:
      'Commit only the offsets of records that were processed, do not seek past records, and set auto.offset.reset=earliest.',
    kafkajs:
      'Commit only the offsets of records that were processed, do not seek() past records, and subscribe with fromBeginning: true.',
  },
  commitLast: {
    other:
      'Set enable.auto.commit=false, and commit an offset only after its record is processed and the output is acknowledged.',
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
    other:
      'Set transactional.id, commit the offsets in the transaction of the output, and read with isolation.level=read_committed.',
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
    kafkajs: 'Listen to consumer.events.CRASH and run the consumer again, or let retry.restartOnFailure return true.',
  },
} satisfies Record<string, Remedies>

/** Returns the advice for fixing a fault, worded with the setting names of the client's library. */
export function remedyFor(fault: keyof typeof REMEDIES, client: Client | undefined): string {
  const remedies: Remedies = REMEDIES[fault]
  const library = (client && likelyLibrary(client)) ?? 'other'
  return Object.hasOwn(remedies, library) ? remedies[library]! : remedies.other
}
