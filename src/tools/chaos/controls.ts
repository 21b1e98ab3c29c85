import type { Duration } from '../../base/temporal.ts'
import type { TopicName } from '../../base/topic-name.ts'
import type { Judgement } from './verdicts/verdict.ts'

// This file declares the types with which users' tests control a chaos run, which injects failures into a cluster.
// These types are published with the package, so the file must not import the broker's internals.

/**
 * Steady input for one topic. The records are written in turn, again and again, and `{{n}}` in them becomes a running
 * number. Without `file` and `records`, each record has its number as the key, and a value that fits the topic's schema.
 */
export interface ChaosFeed {
  readonly topic: TopicName
  /** The path of a file with one JSON record in each line, as for the seed of a topic. */
  readonly file?: string | undefined
  /** Records as for `produce()`, or the text of such a file. */
  readonly records?: string | readonly unknown[] | undefined
}

export interface ChaosOptions {
  /**
   * The seed for the random choice of failures. The same seed gives the same failures. The default is a random seed.
   */
  readonly seed?: number | undefined
  /**
   * The approximate time for which failures are injected, as a text such as `60s` or as a number of milliseconds. The
   * default is 20 seconds.
   */
  readonly duration?: string | Duration | undefined
  /**
   * Pairs of an input topic and an output topic, such as `orders:invoices`. The chaos test checks that every record key
   * in the input topic also appears in the output topic. With `orders:invoices,orders.DLT`, either output will do.
   * With `orders:lines=3`, each input needs three outputs.
   */
  readonly expect?: readonly string[] | undefined
  /**
   * If true, a key needs as many results as it has input records. If false, one result is enough, as in an aggregation.
   * The default is like false, except that a feed with fewer results than records proves nothing.
   */
  readonly eachRecord?: boolean | undefined
  /**
   * What an output shares with its input: `key` (the default), `header:NAME` or `field:PATH`. If the output has it in
   * another place, name both, as in `key=field:order.id`.
   */
  readonly match?: string | undefined
  /** The topics to which the run writes input, from the first fetch of a consumer until the failures are over. */
  readonly feed?: readonly ChaosFeed[] | undefined
  /** The records per second of each feed. The default is 20. */
  readonly feedRate?: number | undefined
  /** The kinds of verdict to accept, such as `doubled`. The report lists these under `allowed`. */
  readonly allow?: readonly string[] | undefined
  /** If true, `verdict()` rejects if the run has no verdict and proved nothing. The default is true. */
  readonly strict?: boolean | undefined
  /**
   * If true, processing a record twice is reported as a problem. A record counts as processed twice if its key occurs
   * more often in an output topic than in the input topic, or if the test passes the record to `processed()` twice.
   */
  readonly exactlyOnce?: boolean | undefined
  /**
   * How long the failures wait for the application to consume. After the last failure, the application counts as
   * stalled if it makes no progress for this long. The default is 60 seconds.
   */
  readonly patience?: string | Duration | undefined
}

/** Identifies an input record that the application has processed, either by its position or by its key. */
export type ProcessedRecord =
  | { readonly topic: TopicName; readonly partition: number; readonly offset: number }
  | { readonly topic: TopicName; readonly key: string }

/**
 * The outcome of a chaos run, in which failures are injected into a cluster. `verdicts` lists the problems that were
 * found, and is empty if there were none.
 */
export interface ChaosReport extends Judgement {
  /**
   * The seed from which the injected failures were chosen at random. Using this seed again injects the same failures.
   */
  readonly seed: number
  /** The report as `odradek chaos` prints it. A test can use it as the message of an assertion. */
  readonly text: string
}

/**
 * Lets a test inject failures into a cluster, and learn how those failures affected the records of the application
 * under test.
 */
export interface ChaosControls {
  /**
   * Starts a chaos run, which injects failures into the cluster and records what clients send and receive. Resolves at
   * once with the run's random seed. The injected failures begin when the application is at work. The cluster needs
   * at least three brokers.
   */
  chaos(options?: ChaosOptions): Promise<{ seed: number }>
  /**
   * Waits until the injected failures are over and the application has caught up, and then resolves with a report of
   * the problems that were found. Keep the application running until this promise resolves.
   */
  verdict(): Promise<ChaosReport>
  /**
   * Tells the chaos run that the application has processed these input records. Call this method if the application
   * stores its results outside Kafka, for example in a database, where the run cannot see them.
   */
  processed(records: readonly ProcessedRecord[]): Promise<void>
}
