import type { Logger } from '../../base/logger.ts'
import { readUserFile, readUserText } from '../../base/system/user-file.ts'
import { isDeleted, type TopicConfig, topicConfig } from '../../log/topic-config.ts'
import { ConfigError, type TopicToCreate } from '../../node/config/config-sources.ts'
import { liftRetention } from '../local-cluster/cluster-admin.ts'
import type { ClusterView } from '../local-cluster/cluster-view.ts'
import { prepareWrite, type Write } from '../local-cluster/produce.ts'
import { inSteps, recordsToWrite } from '../records/given-records.ts'
import { RecordJsonError } from '../records/json-text.ts'
import { type PlacedRecord, parseRecordFile } from '../records/record-file.ts'

/** A topic to create, together with the initial records that are written to it at startup and after each reset. */
export interface SeededTopic extends TopicToCreate {
  readonly seed?: readonly PlacedRecord[]
}

/**
 * Returns a copy of a topic definition with initial records added. A missing partition count is derived from the
 * records: a record for partition 2 implies at least 3 partitions.
 * @param seed the records, or the path of a JSON file that holds them
 * @throws ConfigError if a record is invalid; the message names the record, or the file and the line
 */
export function seededTopic(topic: TopicToCreate, seed: string | readonly unknown[]): SeededTopic {
  const records = typeof seed === 'string' ? readSeedFile(seed) : givenRecords(topic.name, seed)
  const named = records.reduce((most, { partition = 0 }) => Math.max(most, partition + 1), 1)
  const partitions = topic.partitions === -1 && named > 1 ? named : topic.partitions
  return { ...topic, partitions, seed: [...((topic as SeededTopic).seed ?? []), ...records] }
}

function givenRecords(topic: string, records: unknown): PlacedRecord[] {
  try {
    return recordsToWrite(records, `seed of topic ${topic}`)
  } catch (cause) {
    throw new ConfigError((cause as Error).message, { cause })
  }
}

/** Reads a file of records in any encoding that editors use. `purpose` names the file in the ConfigError. */
export function readRecordText(file: string, purpose: string): string {
  try {
    return readUserText(file)
  } catch (cause) {
    throw new ConfigError(`the ${purpose} file ${file} cannot be read: ${(cause as Error).message}`, { cause })
  }
}

function readSeedFile(file: string): PlacedRecord[] {
  try {
    return parseRecordFile(readUserFile(file), file)
  } catch (cause) {
    const { message } = cause as Error
    const text = cause instanceof RecordJsonError ? message : `the seed file ${file} cannot be read: ${message}`
    throw new ConfigError(text, { cause })
  }
}

/**
 * Writes each topic's initial records, called its seed. Only topics that have never been written to are seeded, so that
 * a restart does not create duplicates, unless the topics have just been cleared.
 * @param logger gets a warning if a seed record is older than a retention.ms that the user has set. The default is lifted.
 * @throws ConfigError if a record is invalid for its topic. Nothing is written in that case.
 */
export async function writeSeeds(
  view: ClusterView,
  topics: readonly SeededTopic[],
  nowMs: number,
  logger: Logger,
  state: 'new' | 'cleared' = 'new',
): Promise<void> {
  const writes: Write[] = []
  for (const { name, configs, seed = [] } of topics) {
    if (seed.length === 0 || (state === 'cleared' && view.findTopic(name) === undefined)) continue
    const topic = view.topic(name)
    const logs = (await view.leadersOf(topic)).map(({ partition }) => partition.log)
    if (state === 'new' && logs.some(({ logEndOffset }) => logEndOffset > 0)) continue
    const { config } = logs[0]!
    const expired = firstExpired(seed, config, nowMs)
    const isDefault = !('retention.ms' in configs) && config['retention.ms'] === topicConfig['retention.ms'].default
    if (expired !== undefined && isDefault) await liftRetention(view, name)
    else if (expired !== undefined)
      logger.warn(
        `${expired.place} is older than retention.ms of topic ${name}, and may soon be deleted: ` +
          'set retention.ms (for all topics, log.retention.ms) to -1, or remove the timestamps from the seed',
      )
    try {
      writes.push(await prepareWrite(view, topic, inSteps(seed), nowMs))
    } catch (cause) {
      throw cause instanceof RangeError ? new ConfigError(cause.message, { cause }) : cause
    }
  }
  await Promise.all(writes.map((write) => write()))
}

/**
 * Returns the first seed record that is already older than retention.ms and could therefore be deleted at once. This
 * can happen with an old export, because exported records keep their original timestamps.
 */
function firstExpired(seed: readonly PlacedRecord[], config: TopicConfig, nowMs: number): PlacedRecord | undefined {
  const limit = config['retention.ms']
  if (limit < 0 || !isDeleted(config) || config['message.timestamp.type'] !== 'CreateTime') return undefined
  return seed.find(({ timestamp = -1 }) => timestamp >= 0 && nowMs - timestamp > limit)
}
