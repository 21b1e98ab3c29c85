import type { Library } from '../base/request.ts'

/** The defaults of development that only some libraries can take (ADR 29), by their keys. */
export const SHORTCUT = {
  EARLY_REMOVAL: 'odradek.group.disconnect.grace.ms',
  EARLY_FETCH: 'odradek.fetch.min.wait.ms',
  NEW_PARTITIONS: 'odradek.group.new.partitions.rebalance.enable',
  CONSUMER_HEARTBEAT: 'group.consumer.heartbeat.interval.ms',
  SHARE_HEARTBEAT: 'group.share.heartbeat.interval.ms',
  STREAMS_HEARTBEAT: 'group.streams.heartbeat.interval.ms',
} as const
export type Shortcut = (typeof SHORTCUT)[keyof typeof SHORTCUT]

const { EARLY_REMOVAL, EARLY_FETCH, NEW_PARTITIONS, CONSUMER_HEARTBEAT, SHARE_HEARTBEAT, STREAMS_HEARTBEAT } = SHORTCUT

/** ADR 29 has the reason for each entry and each gap. A new entry needs a scenario in compat/comparisons/profiles. */
export const GRANTED: Readonly<Record<Library, readonly Shortcut[]>> = {
  Java: [EARLY_REMOVAL, EARLY_FETCH, CONSUMER_HEARTBEAT, SHARE_HEARTBEAT, STREAMS_HEARTBEAT],
  librdkafka: [EARLY_REMOVAL, NEW_PARTITIONS, SHARE_HEARTBEAT],
  kafkajs: [EARLY_REMOVAL, EARLY_FETCH, NEW_PARTITIONS],
  Platformatic: [EARLY_REMOVAL],
  'franz-go': [EARLY_REMOVAL, CONSUMER_HEARTBEAT, SHARE_HEARTBEAT],
  Sarama: [EARLY_REMOVAL, NEW_PARTITIONS],
  'kafka-go': [EARLY_REMOVAL],
  aiokafka: [EARLY_REMOVAL, EARLY_FETCH],
  'kafka-python': [EARLY_REMOVAL, EARLY_FETCH],
  Odradek: [EARLY_REMOVAL, EARLY_FETCH, SHARE_HEARTBEAT],
}

/**
 * These get one part of EARLY_FETCH: their Fetch ends when a ListOffsets waits behind it. librdkafka reports an empty
 * answer as the end of the partition, at which an application may stop reading, and sends other requests unasked.
 */
export const ONLY_FOR_LIST_OFFSETS: readonly (Library | undefined)[] = ['librdkafka']

/** Returns whether the value of a key holds for a client. If not, the client gets Apache Kafka's behaviour. */
export type Shortcuts = (key: Shortcut, library: Library | undefined) => boolean

/** @param given the keys that the user has set, which hold for all clients */
export const shortcutsOf =
  (given: { has(key: string): boolean }): Shortcuts =>
  (key, library) =>
    given.has(key) || (library !== undefined && GRANTED[library].includes(key))
