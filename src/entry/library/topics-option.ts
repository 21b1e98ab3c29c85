// Reads the option `topics`. The file of --topics has the same form.
import { isObject } from '../../base/json/value.ts'
import { ConfigError, parseTopicSpec, type TopicToCreate } from '../../node/config/config-sources.ts'
import type { TopicDefinition } from '../../tools/controls/topic-definition.ts'
import { seededTopic } from '../../tools/initial-data/seeds.ts'
import { checkOptions, configTexts } from './option-checks.ts'
import type { TopicOptions, Topics } from './option-types.ts'

const TOPIC_OPTIONS = ['partitions', 'replicationFactor', 'config', 'seed']

export const isDefinition = (item: unknown): item is TopicDefinition => isObject(item) && 'name' in item

/** Converts the option to a list of topics to create. It takes no definitions. @throws ConfigError */
export function topicsToCreate(topics: Topics): TopicToCreate[] {
  if (Array.isArray(topics)) return topics.map(listedTopic)
  if (typeof topics !== 'object' || topics === null)
    throw new ConfigError(
      "topics must be a list, such as ['orders', 'payments:3'], or an object, such as { orders: 3 }",
    )
  return Object.entries(topics).map(([name, value]) => topicToCreate(name, value))
}

export const checkTopicOptions = (name: string, options: object): void =>
  checkOptions(`topic ${name}`, options, TOPIC_OPTIONS)

export function topicToCreate(name: string, given: number | TopicOptions): TopicToCreate {
  const options = typeof given === 'number' ? { partitions: given } : given
  if (typeof options !== 'object' || options === null)
    throw new ConfigError(
      `topics: ${name} must be a number of partitions or an object with ${TOPIC_OPTIONS.join(', ')}`,
    )
  if (isDefinition(options))
    throw new ConfigError(
      `topic ${name} has no option name: a result of defineTopic belongs in a list, as in topics: [orders]`,
    )
  checkTopicOptions(name, options)
  const { partitions = -1, replicationFactor = -1, config = {}, seed } = options
  const topic = { name, partitions, replicationFactor, configs: configTexts(`topic ${name}`, config) }
  return seed === undefined ? topic : seededTopic(topic, seed)
}

export function listedTopic(spec: unknown): TopicToCreate {
  if (typeof spec !== 'string')
    throw new ConfigError(
      "topics: a list must contain names, such as ['orders', 'payments:3'], or results of defineTopic",
    )
  const topic = parseTopicSpec(spec)
  return spec.includes(':') ? topic : { ...topic, partitions: -1 }
}
