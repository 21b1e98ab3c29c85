// Reads a list of `topics` that has definitions. This module is loaded only for such a list.
import { isDeepStrictEqual } from 'node:util'
import { ConfigError, type TopicToCreate } from '../../node/config/config-sources.ts'
import { checkDefinition } from '../../tools/controls/define-topic.ts'
import { definedRecords } from '../../tools/controls/defined-records.ts'
import type { TopicDefinition } from '../../tools/controls/topic-definition.ts'
import { type StatedFormats, type StatedTopic, statedOf } from '../../tools/records/stated-formats.ts'
import type { TopicOptions } from './option-types.ts'
import { isDefinition, listedTopic, topicToCreate } from './topics-option.ts'

/** Returns the topics to create, and the given formats with those of the definitions. @throws ConfigError */
export async function withDefinitions(list: readonly unknown[], given: StatedFormats | undefined) {
  const topics: TopicToCreate[] = []
  const formats = new Map(given)
  const named = list.flatMap((item) => (isDefinition(item) ? [] : listedTopic(item)))
  for (const item of list.filter(isDefinition)) {
    const { topic, stated } = await resolved(item).catch((cause) => {
      throw cause instanceof TypeError || cause instanceof RangeError
        ? new ConfigError(cause.message, { cause })
        : cause
    })
    topics.push(named.filter(({ name }) => name === topic.name).reduce(joined, topic))
    checkAgreement(item.name, stated, given?.get(item.name))
    if (Object.keys(stated).length > 0) formats.set(item.name, { ...statedOf(formats, item.name), ...stated })
  }
  return { topics: [...named.filter((one) => !topics.some(({ name }) => name === one.name)), ...topics], formats }
}

/** A name such as `orders:3` may add to the definition of its topic. */
function joined(defined: TopicToCreate, named: TopicToCreate): TopicToCreate {
  const [partitions, replicationFactor] = (['partitions', 'replicationFactor'] as const).map((field) => {
    if (defined[field] === -1 || named[field] === -1 || defined[field] === named[field])
      return Math.max(defined[field], named[field])
    throw new ConfigError(
      `topic ${named.name}: its definition and its name in topics differ in ${field}; list only the definition`,
    )
  })
  return { ...defined, partitions: partitions!, replicationFactor: replicationFactor! }
}

async function resolved(definition: TopicDefinition) {
  checkDefinition(definition)
  const { name, key: _key, value: _value, tombstones: _tombstones, partitioner: _partitioner, ...options } = definition
  const records = await definedRecords(definition)
  const seed = Array.isArray(options.seed) ? await records.toWrite(options.seed, 'seed') : options.seed
  return { topic: topicToCreate(name, { ...options, seed } as TopicOptions), stated: records.stated }
}

/** Otherwise the console would show a record in another format than that in which the test has written it. */
function checkAgreement(name: string, defined: StatedTopic, given: StatedTopic = {}): void {
  for (const field of Object.keys(defined) as (keyof StatedTopic)[])
    if (given[field] !== undefined && !isDeepStrictEqual(given[field], defined[field]))
      throw new ConfigError(`topic ${name}: its definition and formats differ in ${field}; state it in one of them`)
}
