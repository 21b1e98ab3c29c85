import type { StoredOffset } from '../records.ts'

/** A committed offset, together with the position of its record in `__consumer_offsets`. */
export interface CommittedOffset extends StoredOffset {
  readonly topic: string
  readonly partition: number
  readonly position: number
}

/** Returns the map key of a partition. Topic names have no colon, so the keys are unambiguous. */
export const keyOf = (topic: string, partition: number): string => `${topic}:${partition}`

/**
 * Builds an offset as the coordinator keeps it. Loaded records each have their own strings, so
 * equal ones are shared with the offset `before`.
 */
export const committedOffset = (
  { offset, leaderEpoch, metadata, commitTimestamp, expireTimestamp, topicId }: StoredOffset,
  topic: string,
  partition: number,
  position: number,
  before: CommittedOffset | undefined,
): CommittedOffset => ({
  offset,
  leaderEpoch,
  metadata,
  commitTimestamp,
  expireTimestamp,
  topicId: before?.topicId === topicId ? before.topicId : topicId,
  topic: before?.topic === topic ? before.topic : topic,
  partition,
  position,
})
