// Chooses the settings of the topics that are created when the output of `odradek dump` is imported.
import { parseValue } from '../../../base/config.ts'
import type { Logger } from '../../../base/logger.ts'
import { isDeleted, type TopicConfig, topicConfig } from '../../../log/topic-config.ts'
import type { TopicToCreate } from '../../../node/config/config-sources.ts'
import type { DumpedTopic } from '../../dump/manifest.ts'
import type { TopicFacts } from '../../dump/reader.ts'

/** These configs list broker ids of the cluster from which the topic was exported. */
const OF_THE_SOURCE = /\.throttled\.replicas$/
const OF_TIERING = /^remote\.|^local\.retention\./
/** Imported records count as about to expire if the topic's retention would delete them within this time. */
const EXPIRES_SOON_MS = 10 * 60_000

/**
 * Returns the settings for importing a topic that `odradek dump` has exported from another cluster. Configs that are
 * unknown, invalid or specific to that cluster are left out with a warning.
 *
 * @param existing the topic's current settings, if it already exists in this cluster. They override the dump's configs.
 */
export function topicSettings(
  topic: DumpedTopic,
  existing: TopicToCreate | undefined,
  hasStore: boolean,
  logger: Logger,
): TopicToCreate {
  const isUsable = ([key, value]: [string, string]) =>
    !OF_THE_SOURCE.test(key) && (hasStore || !OF_TIERING.test(key)) && parseValue(topicConfig, key, value).ok
  const configs = Object.entries(topic.configs)
  const leftOut = configs.filter((config) => !isUsable(config)).map((config) => config.join('='))
  if (leftOut.length > 0)
    logger.warn(`topic ${topic.name} is loaded without these configs, which do not apply here: ${leftOut.join(', ')}`)
  return {
    name: topic.name,
    partitions: Math.max(topic.partitions.length, existing?.partitions ?? 0),
    replicationFactor: existing?.replicationFactor ?? -1,
    configs: { ...Object.fromEntries(configs.filter(isUsable)), ...existing?.configs },
  }
}

/**
 * Checks whether the topic's retention would delete records right after they are imported. Returns the names of the
 * configs that are too low: retention.ms, retention.bytes or both, and the local limits that must equal them.
 */
export function retentionToLift(config: TopicConfig, { oldestMs, partitionBytes }: TopicFacts, nowMs: number) {
  const needed = { ms: nowMs + EXPIRES_SOON_MS - oldestMs, bytes: partitionBytes }
  return (isDeleted(config) ? (['ms', 'bytes'] as const) : []).flatMap((unit) => {
    const [total, local] = [`retention.${unit}`, `local.retention.${unit}`] as const
    if (config[total] < 0 || config[total] >= needed[unit]) return []
    return config['remote.log.copy.disable'] && config[local] === config[total] ? [total, local] : [total]
  })
}
