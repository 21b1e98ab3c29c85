import type { Job, Outcome } from './jobs/jobs.ts'

export const SCHEMAS_TOPIC = '_schemas'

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
   * The offset after the last committed record. It is defined only if this node has the only replica of `_schemas`,
   * because the node then knows the offset without asking another broker.
   */
  readonly knownEnd: number | undefined
  /** Whether the registries of other nodes may also write to the `_schemas` topic. */
  readonly isShared: boolean
  /** Creates the topic if it is missing, and checks that it has one partition and `cleanup.policy=compact`. */
  prepare(): Promise<void>
  /** Returns the log start offset. */
  start(): Promise<number>
  /**
   * Confirms with the other brokers that the topic does not exist, since this node's metadata may be outdated. Rejects
   * if that cannot be confirmed.
   */
  checkMissing(): Promise<void>
  /**
   * Asks the partition's leader for the offset after the last committed record. Returns undefined if the leader is
   * newly elected and does not know that offset yet. Rejects if the broker that answered cannot be confirmed to still
   * be the leader, because a replaced leader may report an outdated offset.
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
   * Appends a batch if the log ends at the position `at`, and resolves with true when the batch is committed. Resolves
   * with false if the log ends elsewhere. If the promise rejects, the batch may or may not have been appended.
   */
  append(at: Position, batch: Buffer): Promise<boolean>
}

/** A worker thread that runs the jobs which parse and compare schemas. `src/node` implements this interface. */
export interface JobThread {
  run(job: Job): Promise<Outcome>
}
