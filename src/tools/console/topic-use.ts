import type { Client } from '../client/client.ts'
import { topicConfigs } from '../client/configs.ts'
import { OFFSET_OF, tryOffsetsAt } from '../client/offsets.ts'
import { type LedPartition, ledPartitions, partitionKey } from '../client/topic-partitions.ts'
import type { TopicUse } from './answers.ts'
import { knownOffsets } from './partitions.ts'

const KEYS = ['cleanup.policy', 'retention.ms', 'retention.bytes']
const NO_RECORD = -1

type Newest = ReadonlyMap<string, { readonly end: number; readonly timestamp: number }>

/**
 * Caches each partition's highest record timestamp, because finding that timestamp makes the broker read the log. An
 * entry stays valid until the partition's end offset changes.
 */
const lastNewest = new WeakMap<Client, Newest>()

/** @param enoughMs once one partition has a record of this time, the topic's other partitions may be left out */
async function newestTimestamps(
  client: Client,
  partitions: readonly LedPartition[],
  enoughMs = Number.POSITIVE_INFINITY,
): Promise<Newest> {
  const { offsets: ends } = await knownOffsets(client, partitions, OFFSET_OF.LATEST)
  const newest = new Map([...(lastNewest.get(client) ?? [])].filter(([key, { end }]) => ends.get(key) === end))
  for (const [key, end] of ends) if (end === 0) newest.set(key, { end, timestamp: NO_RECORD })
  const isChanged = (one: LedPartition) => ends.has(partitionKey(one)) && !newest.has(partitionKey(one))
  const isEnough = (one: LedPartition) => (newest.get(partitionKey(one))?.timestamp ?? NO_RECORD) >= enoughMs
  const byTopic = [...Map.groupBy(partitions, ({ topic }) => topic).values()]
  const ask = async (most?: number) => {
    const asked = byTopic.flatMap((ofTopic) => (ofTopic.some(isEnough) ? [] : ofTopic.filter(isChanged).slice(0, most)))
    const answer = await tryOffsetsAt(client, asked, OFFSET_OF.MAX_TIMESTAMP).catch(() => undefined)
    for (const [key, { timestamp }] of answer?.found ?? []) newest.set(key, { end: ends.get(key)!, timestamp })
  }
  if (Number.isFinite(enoughMs)) await ask(1)
  await ask()
  lastNewest.set(client, newest)
  return newest
}

/**
 * Returns the newest timestamp of each topic that may have had a record, or else one that is at least `enoughMs`. One that
 * is unknown counts as 0.
 */
export async function lastWrites(
  client: Client,
  partitions: readonly LedPartition[],
  enoughMs: number,
): Promise<Map<string, number>> {
  const newest = await newestTimestamps(client, partitions, enoughMs)
  const times = new Map<string, number>()
  for (const one of partitions) {
    const { end, timestamp = 0 } = newest.get(partitionKey(one)) ?? {}
    if (end !== 0) times.set(one.topic, Math.max(times.get(one.topic) ?? 0, timestamp))
  }
  return times
}

/** Returns, for each topic, the time of its most recent write and its retention settings. */
export async function topicUses(client: Client): Promise<TopicUse[]> {
  const partitions = ledPartitions(await client.topics(null))
  const byTopic = Map.groupBy(partitions, ({ topic }) => topic)
  const newest = await newestTimestamps(client, partitions)
  const configs = await topicConfigs(client, [...byTopic.keys()], KEYS)
  return Array.from(byTopic, ([name, ofTopic]) => {
    const textOf = (key: string) => configs.get(name)?.find((config) => config.name === key)?.value ?? null
    const numberOf = (key: string) => (textOf(key) === null ? null : Number(textOf(key)))
    const lastWriteMs = ofTopic.reduce<number | null>((last, partition) => {
      const found = newest.get(partitionKey(partition))
      return last === null || found === undefined ? null : Math.max(last, found.timestamp)
    }, NO_RECORD)
    const retention = { retentionMs: numberOf('retention.ms'), retentionBytes: numberOf('retention.bytes') }
    return { name, lastWriteMs, cleanupPolicy: textOf('cleanup.policy'), ...retention }
  })
}
