import { ErrorCode } from '../../../../protocol/errors.ts'
import { MAX_TOPIC_NAMES } from '../limits.ts'
import { type Refusal, refusal } from './refusal.ts'

/** The topic names to which a member subscribes, sorted and without duplicates. */
export type TopicList = readonly string[]

interface Entry {
  readonly key: string
  readonly names: TopicList
  members: number
}

/**
 * Holds the members' lists of subscribed topics, storing each distinct list once. Members usually all subscribe to the
 * same topics, so this cuts the work for a group from O(members * topics) to O(members + topics).
 */
export class TopicLists {
  readonly #byKey = new Map<string, Entry>()
  /**
   * Looks up a topic list by object identity. This is faster than looking it up by content, which means joining all its
   * topic names into a string key.
   */
  readonly #byIdentity = new WeakMap<TopicList, Entry>()
  /**
   * The total number of topic names in all distinct subscriptions. For example, if three members subscribe to [a, b],
   * [a, b] and [a], the total is 2 + 1 = 3.
   */
  #length = 0
  /**
   * A cache of the names of all topics that any member subscribes to. The cache is built on demand, because it is
   * needed only to expire and delete offsets.
   */
  #names: Set<string> | undefined

  /**
   * Increments or decrements the number of members that subscribe to exactly this list of topics. Returns true if the
   * list has gained its first subscriber or lost its last.
   */
  count(names: TopicList, change: 1 | -1): boolean {
    const entry = this.#entryOf(names)
    entry.members += change
    if (entry.members > (change > 0 ? 1 : 0)) return false
    if (change > 0) this.#byKey.set(entry.key, entry)
    else this.#byKey.delete(entry.key)
    this.#names = undefined
    this.#length += change * names.length
    return true
  }

  has(topic: string): boolean {
    this.#names ??= new Set(this.all().flat())
    return this.#names.has(topic)
  }

  all(): TopicList[] {
    return [...this.#byKey.values()].map(({ names }) => names)
  }

  /** Interns a list of topic names, so that members with equal subscriptions share one array. */
  shared(names: TopicList): TopicList {
    return this.#entryOf(names).names
  }

  /**
   * Returns the distinct subscriptions that the group would have if its members dropped the subscriptions in `removed`
   * and took up those in `added`. Returns undefined if the set of subscriptions would not change.
   */
  after(removed: readonly TopicList[], added: readonly TopicList[]): TopicList[] | undefined {
    const members = new Map<Entry, number>()
    const count = (names: TopicList, change: number) => {
      const entry = this.#entryOf(names)
      members.set(entry, (members.get(entry) ?? entry.members) + change)
    }
    for (const names of removed) count(names, -1)
    for (const names of added) count(names, 1)
    if ([...members].every(([entry, count]) => count > 0 === entry.members > 0)) return undefined
    const entries = new Set([...this.#byKey.values(), ...members.keys()])
    return [...entries].filter((entry) => members.get(entry) !== 0).map(({ names }) => names)
  }

  /**
   * Checks whether a member may change its subscription from `old` to `names`. Returns an error if the group would then
   * exceed MAX_TOPIC_NAMES.
   * @param matched the number of topics that match the group's regular expressions
   */
  checkRoom(old: TopicList, names: TopicList, matched = 0): Refusal | undefined {
    if (this.#entryOf(names).members > 0) return undefined
    const freed = this.#entryOf(old).members === 1 ? old.length : 0
    return names.length > freed ? this.checkLength(names.length - freed + matched) : undefined
  }

  /**
   * Returns an error if adding `further` topic names would exceed the group's limit of MAX_TOPIC_NAMES. The limit
   * applies to all subscriptions combined, with identical subscriptions counted once.
   */
  checkLength(further: number): Refusal | undefined {
    if (this.#length + further <= MAX_TOPIC_NAMES) return undefined
    const message = `The different subscriptions of a group may have ${MAX_TOPIC_NAMES} topic names together.`
    return refusal(ErrorCode.GROUP_MAX_SIZE_REACHED, message)
  }

  #entryOf(names: TopicList): Entry {
    const known = this.#byIdentity.get(names)
    if (known?.members) return known
    const key = known?.key ?? JSON.stringify(names)
    const entry = this.#byKey.get(key) ?? known ?? { key, names, members: 0 }
    this.#byIdentity.set(names, entry)
    return entry
  }
}

/** Returns whether a sorted list of topic names contains `topic`. */
export function listHas(names: TopicList, topic: string): boolean {
  let low = 0
  for (let high = names.length; low < high;) {
    const middle = (low + high) >>> 1
    if (names[middle]! < topic) low = middle + 1
    else high = middle
  }
  return names[low] === topic
}
