import type { Count } from './journal-tail.ts'

/** A picture with more is unreadable, and its layout would block the browser. `folded` limits only the answer's size. */
export const MOST = { topics: 30, arrows: 90, folded: 500 }
export const RECENT_MS = 60_000
/** Topics within one of these ages keep the order of their names, so that traffic does not change the choice. */
const AGES_MS = [RECENT_MS, 3_600_000, Number.POSITIVE_INFINITY]

type Arrow = Omit<Count, 'total'>

/**
 * Chooses what the picture shows. Topics with arrows come first, and of them those with the newest records. The empty
 * topics that only groups read are one box for each group, and take only one place.
 *
 * @param topics in the order of their names
 * @param ageOf returns the age of a topic's newest record in milliseconds, or undefined if it has never had one
 */
export function partOf<One extends Arrow>(
  topics: readonly string[],
  arrows: readonly One[],
  ageOf: (topic: string) => number | undefined,
): { topics: string[]; arrows: One[] } {
  const byTopic = Map.groupBy(arrows, ({ topic }) => topic)
  const rankOf = (topic: string) => {
    const ageMs = ageOf(topic)
    return ageMs === undefined ? AGES_MS.length : AGES_MS.findIndex((mostMs) => ageMs <= mostMs)
  }
  const useOf = (topic: string) => {
    if (!byTopic.has(topic)) return 'unused'
    return ageOf(topic) === undefined && byTopic.get(topic)!.every(({ role }) => role === 'group') ? 'empty' : 'used'
  }
  const byUse = Map.groupBy(
    topics.toSorted((one, other) => rankOf(one) - rankOf(other)),
    useOf,
  )
  const used = (byUse.get('used') ?? []).slice(0, MOST.topics).sort()
  const ofEmpty = (byUse.get('empty') ?? []).flatMap((topic) => byTopic.get(topic)!)
  const folds = [...Map.groupBy(ofEmpty, ({ id }) => id).values()].slice(0, MOST.topics - used.length)
  const unused = (byUse.get('unused') ?? []).slice(0, MOST.topics - used.length - folds.length).sort()
  const folded = inTurns(folds, MOST.folded)
  return {
    topics: [...used, ...new Set(folded.map(({ topic }) => topic)), ...unused],
    arrows: [
      ...inTurns(
        used.map((topic) => byTopic.get(topic)!),
        MOST.arrows - folds.length,
      ),
      ...folded,
    ],
  }
}

/** The lists take turns, so that a topic with hundreds of groups leaves room for the arrows of the others. */
const inTurns = <Item>(lists: readonly (readonly Item[])[], most: number): Item[] =>
  lists
    .flatMap((list) => list.map((item, turn) => ({ item, turn })))
    .sort((one, other) => one.turn - other.turn)
    .slice(0, most)
    .map(({ item }) => item)
