export const VERDICT_KINDS = [
  'lost',
  'doubled',
  'reordered',
  'skipped',
  'gave up',
  'stalled',
  'exited',
  'missing',
  'twice',
  'aborted',
] as const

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
  /** The approximate time at which the problem affected this record, or null if unknown. */
  readonly atMs: number | null
}

/**
 * A problem that a chaos run has found in the application under test, such as lost records. Every verdict is backed by
 * the recorded traffic.
 */
export interface Verdict {
  readonly kind: (typeof VERDICT_KINDS)[number]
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
   * The injected failure, such as a broker crash, that triggered the application's problem. It is null if the
   * recorded traffic points to no failure.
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
   * - `missing` (no output) and `aborted` (output for an aborted input): the input record.
   */
  readonly records: readonly JudgedRecord[]
}

/** Says how much one check of a chaos run has covered. */
export interface Check {
  readonly kind: 'expectation' | 'effects' | 'group' | 'feed' | 'producers' | 'exactly-once'
  /** The expectation such as `orders:invoices`, the group or the topic. It is empty for the other kinds. */
  readonly name: string
  readonly records: number
  /** The number of failures that met the traffic of this check. */
  readonly failures: number
  /** True if the check could not have found a fault. `text` then says why. */
  readonly provedNothing: boolean
  readonly text: string
}

/** The results of the checks of a chaos run, as plain data. */
export interface Judgement {
  readonly verdicts: readonly Verdict[]
  /** The verdicts of the kinds that the option `allow` accepts. They are not in `verdicts`. */
  readonly allowed: readonly Verdict[]
  readonly checks: readonly Check[]
  /**
   * True if no injected failure met any traffic, or if one of the `checks` covered nothing. In that case, an empty
   * `verdicts` list does not prove that the application copes with failures.
   */
  readonly provedNothing: boolean
  /**
   * Remarks that bear on the outcome, such as inconclusive evidence. A run without a verdict also lists what it has not
   * checked, and what it has accepted as legal.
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
   * logs, except those of aborted or open transactions. `fed` counts the records that a feed or the controls have stored.
   */
  readonly counts: {
    readonly sent: number
    readonly acknowledged: number
    readonly stored: number
    readonly fed: number
    readonly delivered: number
    readonly redelivered: number
    readonly processed: number
  }
}

/** Each record of `input` must reach one of the `outputs`. */
export interface Expectation {
  readonly input: string
  readonly outputs: readonly string[]
  /** The number of records that each input needs in an output, for the outputs where the user has stated it. */
  readonly counts?: ReadonlyMap<string, number>
}

export interface RecordPart {
  readonly kind: 'key' | 'header' | 'field'
  /** The name of the header, or the path of the field. */
  readonly name: string
}

/** The parts that are equal in an input record and its output. */
export interface Match {
  readonly input: RecordPart
  readonly output: RecordPart
}

/** The guarantees that the application is checked against. `ChaosOptions` describes most of the fields. */
export interface Rules {
  readonly expect: readonly Expectation[]
  readonly exactlyOnce: boolean
  readonly eachRecord?: boolean | undefined
  readonly match?: Match | undefined
  readonly allow: readonly Verdict['kind'][]
  /** The topics that have a feed. */
  readonly fed: readonly string[]
  /** The application counts as stalled if it makes no progress for this long after the final injected failure. */
  readonly stallMs: number
}
