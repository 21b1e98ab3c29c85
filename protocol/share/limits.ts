/**
 * This file defines the limits on how much state share groups can make a broker keep, and the error messages for these
 * limits. See docs/limits.md.
 */

export const SESSION_LIMITS = {
  partitionsOfSession: 20_000,
  partitionsOfBroker: 200_000,
  /**
   * The most partitions unknown to this broker that one share session may keep. Some are allowed, because the client
   * may learn of a new partition before this broker does.
   */
  unknownOfSession: 1000,
  /**
   * Once all share sessions together hold more partitions than this, no session keeps partitions that the broker does
   * not know.
   */
  unknownOfBroker: 50_000,
} as const

export const TOO_MANY_PARTITIONS =
  `A share session may have ${SESSION_LIMITS.partitionsOfSession} partitions, ` +
  `and all share sessions of a broker together may have ${SESSION_LIMITS.partitionsOfBroker}.`

/** The most share partitions that a broker serves as the leader. A partition counts once for each share group. */
export const MAX_SHARE_PARTITIONS = 50_000

export const TOO_MANY_SHARE_PARTITIONS = `The broker serves ${MAX_SHARE_PARTITIONS} share partitions, which is its limit.`

/**
 * Partition leaders and share coordinators track the delivery state of records by offset range. These limits say how
 * many such ranges they may keep.
 */
export const STATE_RANGES = {
  /**
   * The most offset ranges with their own delivery state that one share partition may have. The limit is close to the
   * number of ranges that fit in one record of `__share_group_state`.
   */
  ofPartition: 50_000,
  /**
   * The most offset ranges with their own delivery state that a broker keeps for all share partitions together. The
   * limit applies separately to its roles as partition leader and as share coordinator.
   */
  ofBroker: 250_000,
  /**
   * Each share partition may always keep this many offset ranges with their own delivery state, even if other
   * partitions have used up the broker-wide limit.
   */
  guaranteed: 500,
} as const

export const STATE_TOO_LARGE =
  `The state of the share partition is too large. A broker keeps ${STATE_RANGES.ofPartition} ranges of offsets with ` +
  `different states for one share partition, and ${STATE_RANGES.ofBroker} for all of them.`
