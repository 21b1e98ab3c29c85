/**
 * The most topic names in all subscriptions of one group, including the matches of regular expressions. Equal
 * subscriptions count once. The time to compute an assignment grows with this number.
 */
export const MAX_TOPIC_NAMES = 250_000

/** The fraction of the heap that a broker may use for groups and their offsets. */
export const HEAP_SHARE = 1 / 4
