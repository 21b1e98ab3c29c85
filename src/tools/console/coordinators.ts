import { ErrorCode } from '../../../protocol/errors.ts'
import type { Client, Connection } from '../client/client.ts'
import { ClientError } from '../client/client-error.ts'
import { clusterInfo } from '../client/cluster-info.ts'
import { sentence } from './sentence.ts'

/** The internal topics in which coordinators store their state. */
const TOPIC_OF = { groups: '__consumer_offsets', transactions: '__transaction_state' } as const
type Kind = keyof typeof TOPIC_OF

/**
 * Asks every broker for the groups or transactions that it coordinates. If the list may be incomplete, the result also
 * has warnings for the user.
 */
export async function fromCoordinators<Item>(
  client: Client,
  kind: Kind,
  ask: (broker: Connection) => Promise<Item[]>,
): Promise<{ items: Item[]; unchecked: string[] }> {
  const unchecked = await withoutCoordinator(client, kind)
  const answers = [...client.brokers.keys()].map((id) =>
    client
      .broker(id)
      .then(ask)
      .catch((error: Error) => {
        unchecked.push(`The ${kind} of broker ${id} are missing: ${sentence(error.message)}`)
        return []
      }),
  )
  return { items: (await Promise.all(answers)).flat(), unchecked: unchecked.sort() }
}

/**
 * Returns a warning if the list of groups or transactions may be incomplete. That happens when a partition of
 * `__consumer_offsets` or `__transaction_state` has no leader.
 */
async function withoutCoordinator(client: Client, kind: Kind): Promise<string[]> {
  const topic = TOPIC_OF[kind]
  try {
    const { partitions } = (await client.topics([topic]))[0]!
    const offline = partitions.filter(({ leaderId }) => !client.brokers.has(leaderId)).length
    if (offline === 0) return []
    return [
      `Some ${kind} may be missing: ${offline} of the ${partitions.length} partitions of ${topic} have no leader.`,
    ]
  } catch (error) {
    if (!(error instanceof ClientError)) throw error
    if (error.errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) return []
    // The console cannot tell which brokers are coordinators, typically because the user lacks permission to describe
    // the internal topic. Warn about every fenced broker, since any of them could be a coordinator.
    const fenced = (await clusterInfo(client)).brokers.filter(({ isFenced }) => isFenced)
    return fenced.map(({ id }) => `Some ${kind} may be missing: broker ${id} is down.`)
  }
}
