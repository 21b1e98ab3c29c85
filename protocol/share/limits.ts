/**
 * This file defines the limits on how much state share groups can make a broker keep, and the error messages for these
 * limits. See docs/limits.md.
 */

export const SESSION_LIMITS = {
  partitionsOfSession: 20_000,
  partitionsOfBroker: 200_000,
  /**
   * The maximum number of unknown partitions in one share session. Some must be allowed, because a client can learn of
   * a new partition before the broker does.
   */
  unknownOfSession: 1000,
  /**
   * A client may add partitions to its share session before the broker knows that they exist. To bound memory, these
   * unknown partitions are dropped once the broker's other sessions hold this many partitions in total.
   */
  unknownOfBroker: 50_000,
} as const

const OR_FEWER = 'or fewer if its memory is below 4 GiB or its heap below 2 GiB'

export const TOO_MANY_PARTITIONS =
  `A share session may have ${SESSION_LIMITS.partitionsOfSession} partitions, ` +
  `and all share sessions of a broker together may have ${SESSION_LIMITS.partitionsOfBroker}, ${OR_FEWER}.`

/** The most share partitions that a broker serves as the leader. A partition counts once for each share group. */
export const MAX_SHARE_PARTITIONS = 50_000

export const TOO_MANY_SHARE_PARTITIONS = `The broker is at its limit of ${MAX_SHARE_PARTITIONS} share partitions, ${OR_FEWER}.`

/**
 * Partition leaders and share coordinators track the delivery state of records by offset range. These limits say how
 * many such ranges they may keep.
 */
export const STATE_RANGES = {
  /**
   * The most offset ranges that one share partition may have. A range is a run of consecutive records with the same
   * delivery state. The limit is close to the number of ranges that fit in one record of `__share_group_state`.
   */
  ofPartition: 50_000,
  /**
   * The maximum number of offset ranges whose delivery state a broker tracks, across all share partitions. The limit
   * applies separately to the broker's roles as partition leader and as share coordinator.
   */
  ofBroker: 250_000,
  /**
   * Share partitions track delivery state as ranges of offsets. Each share partition may keep this many ranges, even
   * when the broker-wide limit on ranges has been reached.
   */
  guaranteed: 500,
} as const

export const STATE_TOO_LARGE =
  `The state of the share partition is too large. A broker keeps ${STATE_RANGES.ofPartition} ranges of offsets with ` +
  `different states for one share partition, and ${STATE_RANGES.ofBroker} for all of them.`
