import type { RecordToProduce } from '../instruments/controls.ts'
import type { TokenJudge } from '../security/oauth/token-judge.ts'

// Part of the declarations of the package, which must not import the types of the broker's configuration.

/** Configs by Kafka's keys. Numbers and booleans are converted to text. */
export type Config = Readonly<Record<string, string | number | boolean>>

/** How clients log in. */
export interface SaslOptions {
  /** Judges the tokens of OAUTHBEARER, which may be any text, such as the signed URL of a managed Kafka. */
  oauthbearer: TokenJudge
}

/** Options of a topic that the broker creates at its start. */
export interface TopicOptions {
  /** Default: num.partitions, which is 1 unless set. */
  partitions?: number
  /** Default: default.replication.factor. */
  replicationFactor?: number
  /** Topic configs by Kafka's keys: `{ 'cleanup.policy': 'compact' }`. */
  config?: Config
  /**
   * Records that the topic has at the start and after each `reset`, or the path of a file with them, such as
   * `odradek consume --json` writes. A topic in `dataDir` that has had records gets no seed at the start.
   */
  seed?: string | readonly RecordToProduce[]
}

/**
 * Topics by name, each with its options or its number of partitions: `{ orders: 3 }`. Or a list in the form of
 * `--topic`: `['orders', 'payments:3']`.
 */
export type Topics = readonly string[] | Readonly<Record<string, number | TopicOptions>>
