import { ErrorCode } from '../../../../protocol/errors.ts'
import { brokersOf, throttleOf, unthrottleOf } from '../../../controller/balance/throttle.ts'
import { byTopic, type Move } from '../../../controller/balance/view.ts'
import { RESOURCE } from '../../../metadata/image.ts'
import type { Client } from '../../../tools/client/client.ts'
import { clusterInfo, reassignments } from '../../../tools/client/cluster-info.ts'
import { alterConfigs } from '../../../tools/client/configs.ts'
import { checkAll } from '../../../tools/client/outcomes.ts'
import { retrying } from '../../../tools/client/retry.ts'
import {
  brokerThrottles,
  hasRateOf,
  markOf,
  marksIn,
  type Throttle,
  topicThrottles,
} from '../../../tools/client/throttles.ts'
import { CommandError } from '../common/command-error.ts'

/**
 * Throws a CommandError if --throttle is below 1 or is combined with --no-wait. The command has to wait for the end of
 * the reassignment in order to remove the throttle.
 */
export function checkThrottle({ throttle, wait }: { throttle: number | undefined; wait: boolean }): void {
  if (throttle === undefined) return
  if (throttle < 1) throw new CommandError(`--throttle must be at least 1 byte per second, got ${throttle}.`)
  if (!wait)
    throw new CommandError(
      '--throttle cannot be combined with --no-wait: the throttle is removed when the moves finish.',
    )
}

const isOfTopic = ({ resourceType }: Throttle): boolean => resourceType === RESOURCE.TOPIC
const isMarked = (topic: Throttle): boolean => marksIn(topic).length > 0
const namesOf = (throttles: readonly Throttle[]): string[] => throttles.map(({ resourceName }) => resourceName)

/** Sets the topics' configs first, so that an interruption leaves no rate without its mark. */
export async function throttleMoves(client: Client, moves: readonly Move[], bytesPerSecond: number): Promise<void> {
  const changes = throttleOf(moves, bytesPerSecond, () => new Map())
  const marked = changes.filter(isOfTopic).map((topic) => ({
    ...topic,
    configs: topic.configs.map(({ name, value }) => ({ name, value: `${value},${markOf(bytesPerSecond)}` })),
  }))
  await alterThrottles(client, [...marked, ...changes.filter((change) => !isOfTopic(change))])
}

/** Returns a function that removes the throttles of these moves, and brings back those that others had set before. */
export async function prepareUnthrottle(client: Client, moves: readonly Move[]): Promise<() => Promise<void>> {
  const [ids, names] = [brokersOf(moves), [...byTopic(moves).keys()]]
  const topics = await allTopicThrottles(client)
  const brokers = await liveBrokerThrottles(client, ids)
  // A throttle beside a running reassignment ends with it, and must not come back.
  const isIdle = (await retrying(client, () => reassignments(client))).length === 0
  const foreign = [
    ...brokers.filter((broker) => !hasRateOf(broker, topics)),
    ...topics.filter((topic) => names.includes(topic.resourceName) && !isMarked(topic)),
  ]
  return async () => {
    await alterThrottles(client, unthrottleOf(ids, names))
    if (isIdle && foreign.length > 0) await alterThrottles(client, foreign)
  }
}

/**
 * Removes the throttles that `reassign` has set on topics that no longer move, and returns those topics, and the ones
 * whose throttles others have set.
 */
export async function removeOwnThrottles(
  client: Client,
  isWanted: (topic: string) => boolean,
): Promise<{ removed: string[]; foreign: string[] }> {
  const topics = await allTopicThrottles(client)
  if (topics.length === 0) return { removed: [], foreign: [] }
  const moving = new Set((await retrying(client, () => reassignments(client))).map(({ topic }) => topic))
  const idle = topics.filter(({ resourceName }) => isWanted(resourceName) && !moving.has(resourceName))
  const own = idle.filter(isMarked)
  if (own.length > 0) {
    const kept = topics.filter((topic) => !own.includes(topic))
    const all = await liveBrokerThrottles(client, [...client.brokers.keys()])
    const brokers = all.filter((broker) => hasRateOf(broker, own) && !hasRateOf(broker, kept))
    await alterThrottles(client, unthrottleOf(namesOf(brokers).map(Number), namesOf(own)))
  }
  return { removed: namesOf(own), foreign: namesOf(idle.filter((topic) => !isMarked(topic))) }
}

const allTopicThrottles = (client: Client): Promise<Throttle[]> =>
  retrying(client, async () => {
    const names = (await client.topics(null)).map(({ name }) => name)
    return topicThrottles(client, names)
  })

const liveBrokerThrottles = (client: Client, ids: readonly number[]): Promise<Throttle[]> =>
  retrying(client, async () => {
    await client.topics([])
    const live = ids.filter((id) => client.brokers.has(id))
    return brokerThrottles(client, live)
  })

/**
 * Changes the throttle configs. Skips fenced brokers, which need no throttle, and topics that have been deleted in the
 * meantime.
 */
async function alterThrottles(client: Client, changes: readonly Throttle[]): Promise<void> {
  await retrying(client, async () => {
    const { brokers } = await clusterInfo(client)
    const live = new Set(brokers.filter(({ isFenced }) => !isFenced).map(({ id }) => String(id)))
    const wanted = changes.filter((change) => isOfTopic(change) || live.has(change.resourceName))
    checkAll(await alterConfigs(client, wanted), [ErrorCode.UNKNOWN_TOPIC_OR_PARTITION])
  })
}
