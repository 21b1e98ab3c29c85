import { type ConfigTable, nearestKey, parseValue, usableOf } from '../base/config.ts'
import { clientMetricsKeys } from '../metadata/client-metrics.ts'
import type { EffectiveConfig } from '../metadata/effective-config.ts'
import { groupKeys } from '../metadata/group-config.ts'
import { RESOURCE } from '../metadata/image.ts'
import { tieredTopics } from '../metadata/tiered-topics.ts'
import { REMOTE_METADATA_TOPIC } from '../metadata/topic-names.ts'
import type { ConfigRules } from './ports.ts'
import { problemOfSegmentList, problemOfTiering } from './tiering-rules.ts'

/** The maximum length of a config value, in characters. */
const MAX_VALUE_LENGTH = 32_767

const OTHER_TABLES: Readonly<Record<number, ConfigTable>> = {
  [RESOURCE.GROUP]: groupKeys,
  [RESOURCE.CLIENT_METRICS]: clientMetricsKeys,
}

/** Uses the tables of config definitions to build the controller's rules for validating and describing configs. */
export function configRules(
  tables: { topic: ConfigTable; broker: ConfigTable },
  effective: EffectiveConfig,
): ConfigRules {
  const none: ConfigTable = {}
  const tableOf = (type: number): ConfigTable =>
    type === RESOURCE.TOPIC ? tables.topic : type === RESOURCE.BROKER ? tables.broker : none
  const keyOf = (type: number, name: string) => (Object.hasOwn(tableOf(type), name) ? tableOf(type)[name] : undefined)
  return {
    check(type, overrides) {
      const long = [...overrides].find(([, raw]) => raw.length > MAX_VALUE_LENGTH)
      if (long) return `the value of ${long[0]} is longer than ${MAX_VALUE_LENGTH} characters`
      if (type === RESOURCE.GROUP || type === RESOURCE.CLIENT_METRICS)
        return effective.problemOfOverrides(type, overrides)
      const values: Record<string, unknown> = {}
      for (const [name, raw] of overrides) {
        const known = keyOf(type, name) !== undefined
        // Apache Kafka accepts unknown broker keys too: they may belong to a plug-in.
        if (!known && type === RESOURCE.BROKER) continue
        if (!known) return unknownTopicKey(tableOf(type), name)
        const parsed = parseValue(tableOf(type), name, raw)
        if (!parsed.ok) return invalidValue(type, name, raw, parsed.error)
        values[name] = parsed.value
      }
      return type === RESOURCE.TOPIC ? checkTopic(tables.topic, values) : undefined
    },
    inForce: (type, stored) => usableOf(OTHER_TABLES[type] ?? tableOf(type), stored),
    checkTiering(image, topic, overrides) {
      const values: Record<string, unknown> = { ...effective.topicValues(tables.topic, image, '') }
      for (const [name, raw] of overrides) {
        const parsed = keyOf(RESOURCE.TOPIC, name) && parseValue(tables.topic, name, raw)
        if (parsed?.ok) values[name] = parsed.value
      }
      const valuesOf = (name: string) => effective.topicValues(tables.topic, image, name)
      if (topic === REMOTE_METADATA_TOPIC && image.topics.byName.has(topic)) {
        const tiered = tieredTopics(image).map(({ name }) => valuesOf(name))
        const problem = problemOfSegmentList(valuesOf(topic), values, tiered)
        if (problem !== undefined) return problem
      }
      return problemOfTiering(values, {
        wasTiered: valuesOf(topic)['remote.storage.enable'] === true,
        hasStore: effective.brokerValues(image)['remote.log.storage.system.enable'] === true,
      })
    },
    isList: (type, name) => keyOf(type, name)?.type === 'list',
    defaultOf(type, name) {
      const key = keyOf(type, name)
      return key?.default === undefined ? null : key.format(key.default)
    },
    describeTopic: (image, topic) => effective.describeTopic(image, topic, 'CreateTopics'),
  }
}

/** Returns an error message if a topic's minimum compaction lag exceeds its maximum. */
function checkTopic(table: ConfigTable, given: Readonly<Record<string, unknown>>): string | undefined {
  const value = (name: string) => given[name] ?? table[name]?.default
  const [least, most] = [value('min.compaction.lag.ms'), value('max.compaction.lag.ms')] as number[]
  if (least! > most!) return `min.compaction.lag.ms=${least} must not be greater than max.compaction.lag.ms=${most}`
  return undefined
}

/**
 * Returns the error message for an unknown topic config. The message begins with Apache Kafka's wording, because
 * clients look for that text.
 */
function unknownTopicKey(table: ConfigTable, name: string): string {
  const near = nearestKey(table, name)
  return `Unknown topic config name: ${name}${near === undefined ? '' : `; did you mean ${near}?`}`
}

/**
 * Turns the config parser's `error` into the message for the client. For topic configs it uses Apache Kafka's wording:
 * "Invalid value X for configuration Y".
 */
function invalidValue(type: number, name: string, raw: string, error: string): string {
  if (type !== RESOURCE.TOPIC) return error
  return `Invalid value ${raw} for configuration ${name}${error.slice(`${name}=${raw}`.length)}`
}
