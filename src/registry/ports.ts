import type { Job, Outcome } from './jobs/jobs.ts'

/**
 * A position in the log of `_schemas`. It includes the topic id, which changes if the topic is deleted and created
 * again.
 */
export interface Position {
  readonly topicId: string
  readonly offset: number
}

/**
 * The single partition of `_schemas`, whose leader may be any broker. `src/node` implements this interface. A method
 * rejects with a RegistryError if a retry cannot help; any other error is worth a retry.
 */
export interface SchemasTopic {
  /** The topic id in this node's metadata, or undefined if there is no such topic. */
  readonly id: string | undefined
  /**
   * The high watermark of `_schemas`, if this node holds the topic's only replica. Otherwise the value is undefined,
   * and the caller must ask the leader.
   */
  readonly knownEnd: number | undefined
  /** Whether the registries of other nodes may also write to the `_schemas` topic. */
  readonly isShared: boolean
  /**
   * Creates the `_schemas` topic if it is missing, and checks that the topic has one partition and
   * `cleanup.policy=compact`.
   */
  prepare(): Promise<void>
  /** Returns the log start offset. */
  start(): Promise<number>
  /**
   * Confirms with the other brokers that the topic does not exist, since this node's metadata may be outdated. Rejects
   * if that cannot be confirmed.
   */
  checkMissing(): Promise<void>
  /**
   * Asks the partition's leader for the high watermark. Returns undefined if a newly elected leader does not know it
   * yet. The promise rejects unless the broker is confirmed to still be the leader, because a deposed leader could
   * report a stale offset.
   */
  end(): Promise<number | undefined>
  /**
   * Reads committed batches, starting at `from`. The returned bytes may end in the middle of a batch. Returns undefined
   * if the offset is out of range, or if the log has diverged from what the caller has read.
   *
   * @param lastEpoch leader epoch of the batch before `from`; -1 if unknown
   */
  read(from: Position, lastEpoch: number): Promise<Buffer | undefined>
  /**
   * Appends a batch as a compare-and-set: `at` is where the caller expects the log to end. Resolves with true once the
   * batch is committed, or with false if the log ends elsewhere. If the promise rejects, the batch may or may not have
   * been appended.
   */
  append(at: Position, batch: Buffer): Promise<boolean>
}

/** A worker thread that runs the jobs which parse and compare schemas. `src/node` implements this interface. */
export interface JobThread {
  run(job: Job): Promise<Outcome>
}
