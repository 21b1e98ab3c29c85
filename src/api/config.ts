import { boolean, configTable, enumeration, int } from '../base/config.ts'

/** Configuration keys of the request handlers. */
export const apiConfig = configTable({
  'auto.create.topics.enable': boolean({
    default: true,
    doc: 'Whether a metadata request for a missing topic creates it.',
  }),
  'odradek.auto.create.topics.answer': enumeration({
    default: 'topic',
    values: ['topic', 'warn', 'unknown'],
    doc: 'Answer to the metadata request that creates a topic. topic: the new topic. warn: the same, with one warning if a kafkajs consumer relies on that. unknown: UNKNOWN_TOPIC_OR_PARTITION, as on Apache Kafka, also to such requests in the next 100 ms.',
  }),
  'max.request.partition.size.limit': int({
    default: 2000,
    min: 1,
    doc: 'Maximum number of partitions in one DescribeTopicPartitions response.',
  }),
  'odradek.fetch.min.wait.ms': int({
    default: -1,
    min: -1,
    doc: "Shortest wait of a consumer's Fetch for its first record. The Fetch then waits a quarter of the time that its connection has had no records, up to fetch.max.wait.ms. -1: it always waits fetch.max.wait.ms.",
  }),
  'odradek.changes.await.all.brokers.enable': boolean({
    default: false,
    doc: 'Whether the response to a change of topics, configs, ACLs, users or quotas waits, for at most a second, until all running brokers have applied it. Otherwise it waits only for the broker that responds.',
  }),
  'odradek.findings.repeats.enable': boolean({
    default: false,
    doc: 'Whether odradek doctor judges at once what otherwise takes minutes: a crashing consumer at its third try, members that a reload has left behind, and a transaction whose producer has gone. Setting it to true also makes true the default of odradek.journal.traffic.enable, which this needs.',
  }),
  'odradek.narrator.enable': boolean({
    default: false,
    doc: 'Whether the log of the program tells of created topics, of where groups begin, and of each finding once. A broker that a test starts has none.',
  }),
  'odradek.journal.traffic.enable': boolean({
    default: false,
    doc: "Whether the broker's journal, which odradek watch and trace read, also has connections, writes, reads and commits. Without them it has the rare events, such as refusals, new topics and members of groups.",
  }),
  'telemetry.max.bytes': int({
    default: 1_048_576,
    min: 1,
    doc: 'Maximum size of the metrics that a client reports at once, compressed and decompressed.',
  }),
})
