/**
 * The maximum total number of topic names in the subscriptions of one group, including the topics that match regular
 * expressions. Equal subscriptions are counted only once. The time to compute an assignment grows with this total.
 */
export const MAX_TOPIC_NAMES = 250_000
