import { ErrorCode, ProtocolError } from '../../../../protocol/errors.ts'
import { compilePattern, isLargePattern } from '../../../base/patterns/pattern.ts'
import { SLICE_MS } from '../../../base/scheduling/turn-times.ts'
import { type Decision, NOTHING } from '../environment.ts'
import type { GroupShard } from '../group-shard.ts'
import { type Refusal, refusal } from '../modern/refusal.ts'
import type { TopicDirectory } from '../ports.ts'
import { GroupChange } from './change.ts'
import type { ConsumerGroup } from './consumer-group.ts'
import { LARGE_SEARCH_WAIT_MS } from './large-searches.ts'

/**
 * Limits how often a group searches all topics for those that match its regexes. After each search, the group pauses
 * for the search's duration multiplied by this factor: a 5 ms search means a 500 ms pause. The pause is capped at 10
 * seconds, which is Apache Kafka's fixed interval.
 */
const PAUSE_FACTOR = 100
const MAX_PAUSE_MS = 10_000

type Matches = Map<string, Set<string>>

export function checkRegex(regex: string): Refusal | undefined {
  const compiled = compile(regex)
  if (typeof compiled === 'function') return undefined
  const message = `SubscribedTopicRegex \`${regex}\` is not a valid regular expression: ${compiled}.`
  return refusal(ErrorCode.INVALID_REGULAR_EXPRESSION, message)
}

/**
 * Compiles a regular expression into a function that tests whether a whole topic name matches it. Returns an error
 * message instead if the expression is invalid.
 */
function compile(regex: string): ((name: string) => boolean) | string {
  try {
    return compilePattern(regex)
  } catch (error) {
    if (error instanceof ProtocolError)
      return /^error parsing regexp: (.*?): `/.exec(error.message)?.[1] ?? error.message
    throw error
  }
}

/**
 * Matches topic names against the group's regex subscriptions, if the last result needs a refresh. As in Apache Kafka,
 * the search covers only the topics that the sender of this heartbeat may describe, even though the result is used for
 * the whole group.
 */
export function maybeSearchTopics(
  shard: GroupShard,
  change: GroupChange,
  mayDescribe: (topic: string) => boolean,
): void {
  const { env, group } = change
  const regexes = change.tally('regexes')
  const timer = `regex/${group.groupId}`
  if (regexes.size === 0 || env.timers.has(timer) || !isDue(change, regexes.size)) return
  const topicCreations = env.counters.topicCreations
  const found = { version: env.topics.offset(), timestamp: env.nowMs() }
  const search = searchTopics([...regexes.keys()], env.topics, mayDescribe)
  const isLarge = [...regexes.keys()].some(isLargePattern)
  let tookMs = 0
  const slice = (): Decision => {
    if (isLarge && !env.largeSearches.mayRun(group.groupId, env.nowMs())) {
      env.timers.schedule(timer, LARGE_SEARCH_WAIT_MS, slice)
      return NOTHING
    }
    const startMs = env.nowMs()
    let step = search.next()
    while (!step.done && Math.abs(env.nowMs() - startMs) < SLICE_MS.regexSearch) step = search.next()
    tookMs += Math.abs(env.nowMs() - startMs)
    if (!step.done) env.timers.schedule(timer, 0, slice)
    else if (isLarge) env.largeSearches.finish()
    const stored = shard.consumer(group.groupId)
    if (!step.done || !stored) return NOTHING
    stored.lastSearch = { topicCreations, endedMs: env.nowMs(), tookMs }
    return storeMatches(shard, stored, step.value, found)
  }
  env.timers.schedule(timer, 0, slice)
}

function isDue({ env, group }: GroupChange, regexCount: number): boolean {
  const last = group.lastSearch
  if (!last || group.regexes.size === 0) return true
  const ageMs = Math.abs(env.nowMs() - last.endedMs)
  if (ageMs < Math.min(last.tookMs * PAUSE_FACTOR, MAX_PAUSE_MS)) return false
  if (regexCount !== group.regexes.size || last.topicCreations !== env.counters.topicCreations) return true
  // Match the regular expressions against the topics again from time to time. An ACL change may have altered which
  // topics the group can see.
  return ageMs > env.config['group.consumer.regex.refresh.interval.ms']
}

function* searchTopics(
  regexes: readonly string[],
  directory: TopicDirectory,
  mayDescribe: (topic: string) => boolean,
): Generator<void, Matches> {
  const matches: Matches = new Map()
  for (const regex of regexes) {
    const topics = new Set<string>()
    matches.set(regex, topics)
    const test = compile(regex)
    // Skip a regular expression that does not compile. Apache Kafka may have stored an expression that is too large for
    // this broker.
    if (typeof test !== 'function') continue
    for (const name of directory.names()) {
      yield
      // `hashOf` returns undefined for a topic that was deleted during this search. The call also caches the topic's
      // metadata hash, which the group needs after the search. The hashes are thus computed gradually instead of all at
      // the end.
      if (test(name) && mayDescribe(name) && directory.hashOf(name) !== undefined) topics.add(name)
    }
  }
  return matches
}

/**
 * Stores the topics that match the group's regex subscriptions. Starts a new group epoch if the set of matching topics
 * has changed.
 */
function storeMatches(
  { env }: GroupShard,
  group: ConsumerGroup,
  matches: Matches,
  found: { readonly version: number; readonly timestamp: number },
): Decision {
  const change = new GroupChange(env, group)
  const changed: string[] = []
  for (const [regex, topics] of matches) {
    if (!group.index.regexes.has(regex)) continue
    const old = group.regexes.get(regex)?.topics
    const isSame = topics.size === (old?.size ?? 0) && [...topics].every((name) => old?.has(name))
    if (!old || !isSame) change.setRegex(regex, { topics, ...found })
    if (!isSame || (!old && hasFormerTopics(change, regex))) changed.push(regex)
  }
  if (changed.length > 0) change.rebalance(`the topics that match ${changed.join(', ')} changed`)
  return { records: change.records, response: undefined }
}

/**
 * Returns whether a member that has switched to `regex` is still assigned its old topics. This happens when the new
 * regex matches nothing. Unlike Apache Kafka, Odradek then bumps the group epoch, so that other members can take over
 * those topics.
 */
function hasFormerTopics(change: GroupChange, regex: string): boolean {
  const { group } = change
  return [...group.members.values()].some((member) => {
    if (member.metadata.topicRegex !== regex) return false
    return [...(group.targets.get(member.memberId)?.keys() ?? [])].some(
      (topicId) => !change.subscribes(member, topicId),
    )
  })
}
