import { groupBy } from '../../../base/group-by.ts'

/** A picture with more is unreadable, and its layout would block the browser. */
export const MOST = { topics: 30, arrows: 90 }

/**
 * Chooses what the picture shows: the topics that match with all their arrows, and the arrows of the clients and groups
 * that match. Topics with arrows come first. The choice rests on names alone, so it stays the same under traffic.
 *
 * @param topics in the order of their names
 * @param isWanted whether the client or group of an arrow matches
 */
export function partOf<Arrow extends { readonly topic: string }>(
  topics: readonly string[],
  arrows: readonly Arrow[],
  matches: (name: string) => boolean,
  isWanted: (arrow: Arrow) => boolean,
) {
  const fitting = arrows.filter((arrow) => matches(arrow.topic) || isWanted(arrow))
  const byTopic = groupBy(fitting, ({ topic }) => topic)
  const used = topics.filter((topic) => byTopic.has(topic))
  const matching = [...used, ...topics.filter((topic) => !byTopic.has(topic) && matches(topic))]
  const shown = matching.slice(0, MOST.topics)
  // The topics take turns, so that one with hundreds of groups leaves room for the arrows of the others.
  const turns = shown.flatMap((topic) => (byTopic.get(topic) ?? []).map((arrow, turn) => ({ arrow, turn })))
  const first = turns.sort((one, other) => one.turn - other.turn).slice(0, MOST.arrows)
  return {
    topics: shown,
    arrows: first.map(({ arrow }) => arrow),
    matching: { topics: matching.length, arrows: used.reduce((total, topic) => total + byTopic.get(topic)!.length, 0) },
  }
}
