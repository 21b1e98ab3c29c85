/** Identifies a record in the report of a chaos run, such as a record that was lost or duplicated. */
export interface JudgedRecord {
  readonly topic: string
  readonly partition: number
  /**
   * The record's offset, or null if the record was never stored. For a lost record, this is the offset that the record
   * had before it was lost.
   */
  readonly offset: number | null
  /**
   * The first 64 bytes of the key as text. It is null if the record has no key, or if the chaos run had no more room to
   * keep keys.
   */
  readonly key: string | null
}

/**
 * A problem that a chaos run has found in the application under test, such as lost records. Every verdict is backed by
 * the recorded traffic.
 */
export interface Verdict {
  readonly kind: 'lost' | 'doubled' | 'reordered' | 'skipped' | 'gave up' | 'stalled' | 'exited' | 'missing' | 'twice'
  /** Describes the fault, and says which client and which records it concerns. */
  readonly text: string
  /** Advice on how to fix the problem. It uses the setting names of the application's client library. */
  readonly remedy: string
  readonly clientId: string | null
  /** The client's library, such as `Java`, `librdkafka` or `kafkajs`, or null if it is unknown. */
  readonly library: string | null
  readonly groupId: string | null
  /**
   * The approximate time of the reported problem, in milliseconds since the application's first traffic, or null if
   * unknown.
   */
  readonly atMs: number | null
  /**
   * The injected failure, such as a broker crash, that triggered the application's problem. It is null if no failure
   * was injected around that time.
   */
  readonly cause: { readonly kind: string; readonly text: string; readonly atMs: number } | null
  /**
   * The total number of records that the problem affects, such as the number of lost records. The `records` field lists
   * at most 10,000 of them.
   */
  readonly count: number
  /**
   * The affected records. Which record is listed depends on the kind of problem:
   * - `doubled` (produced twice): the extra copy.
   * - `twice` (processed twice): the extra output record, or the input record if the application has no output topic.
   * - `missing` (no output): the input record.
   */
  readonly records: readonly JudgedRecord[]
}

/** The results of the checks of a chaos run, as plain data. */
export interface Judgement {
  readonly verdicts: readonly Verdict[]
  /**
   * True if the application had no traffic during any injected failure. In that case, an empty `verdicts` list does not
   * prove that the application copes with failures.
   */
  readonly provedNothing: boolean
  /**
   * Remarks for the user that are not verdicts, such as skipped checks, inconclusive evidence, and harmless but notable
   * behavior of the application.
   */
  readonly notes: readonly string[]
  readonly failures: readonly {
    readonly kind: string
    readonly text: string
    readonly atMs: number
    readonly endMs: number | null
    readonly metTraffic: boolean
  }[]
  /**
   * The record counts of the chaos run. `sent` includes every retry. `stored` counts the application's records in the
   * logs, except those of aborted or open transactions.
   */
  readonly counts: {
    readonly sent: number
    readonly acknowledged: number
    readonly stored: number
    readonly delivered: number
    readonly redelivered: number
    readonly processed: number
  }
}

/**
 * The settings that say which guarantees the application is checked against. `RecorderOptions` describes the fields.
 */
export interface Rules {
  readonly expect: readonly { readonly input: string; readonly output: string }[]
  readonly exactlyOnce: boolean
  readonly stallMs: number
}
