import { setTimeout as sleep } from 'node:timers/promises'
import { API_KEY } from '../../../protocol/api/index.ts'
import { errorName } from '../../../protocol/errors.ts'
import { Connection } from '../../connection.ts'
import { type CostCase, tally } from '../case.ts'

/** Cases in which consumer groups subscribe to regular expressions that are expensive to compile, run or store. */

/**
 * How long to wait for the coordinator to match the topic names against a pattern. The coordinator does this only after
 * it has answered the member's heartbeat.
 */
const SEARCH_MS = 1000

export const cases: Record<string, CostCase> = {
  patternOf7000UnicodeClasses: subscriptions([`(?i)${'[\\pL\\pN]'.repeat(3500)}`]),
  patternOf180UnicodeClasses: subscriptions([`(?i)${'[\\pL\\pN]'.repeat(90)}`]),
  patternOf3000OptionalParts: subscriptions(['(?:a?){1000}'.repeat(3)]),
  patternOf39000Copies: subscriptions(['a{1000}'.repeat(39)]),
  anchoredPatternOf300OptionalParts: subscriptions([
    `^${Array.from({ length: 300 }, (_, index) => `${String.fromCodePoint(0x400 + 2 * index)}?`).join('')}$`,
  ]),
  largePatternsOf60Groups: subscriptions(
    Array.from({ length: 60 }, (_, index) => `(?:a?){100}${'a{1000}'.repeat(19)}${index}`),
    300,
  ),
}

/**
 * Returns a benchmark case that creates one consumer group per regular expression in `patterns`. Each group subscribes
 * with its expression, which the broker must then match against very long topic names.
 */
function subscriptions(patterns: readonly string[], topicCount = 3): CostCase {
  return {
    flags: Array.from({ length: topicCount }, (_, index) => `--topic=${String(index).padStart(240, 'a')}`),
    prepare: ({ address }) => join(address, 'first', ['any']),
    async load({ address }) {
      const outcome = await join(address, 'group', patterns)
      await sleep(SEARCH_MS)
      return outcome
    },
  }
}

async function join(address: string, groupPrefix: string, patterns: readonly string[]): Promise<string> {
  const connection = await Connection.open(address)
  await connection.call(API_KEY.FIND_COORDINATOR, 3, { key: 'any' })
  const outcomes: string[] = []
  for (const [index, subscribedTopicRegex] of patterns.entries()) {
    const member = { groupId: `${groupPrefix}-${index}`, memberId: 'a', memberEpoch: 0, rebalanceTimeoutMs: 60_000 }
    const request = { ...member, subscribedTopicRegex, topicPartitions: [] }
    outcomes.push(errorName((await connection.call(API_KEY.CONSUMER_GROUP_HEARTBEAT, 1, request)).errorCode))
  }
  connection.close()
  return tally(outcomes)
}
