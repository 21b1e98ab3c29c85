import { isObject } from '../../base/json/value.ts'
import { beforeConversion } from '../records/copies.ts'
import type { TypedDecoding } from '../records/decode-parts.ts'
import { convertedMessage, placeOf } from '../records/messages.ts'
import { withCallSites } from './call-site.ts'
import type {
  MessageTest,
  MessageWaitOptions,
  ProducedRecord,
  ReadOptions,
  StoredMessage,
  TestControls,
} from './controls.ts'
import { checkDefinition, isStandardSchema } from './define-topic.ts'
import type { Encodings } from './encodings.ts'
import type { TopicDefinition } from './topic-definition.ts'
import type { StandardSchema } from './topic-types.ts'
import { fitted, recordsWithValues } from './typed-records.ts'

/** Changes or refuses the records that a read has found. */
export type Convert = (messages: StoredMessage[]) => Promise<StoredMessage[]>

/** The broker decodes the parts that `decoding` names, and the messages then pass through `convert`. */
export interface TypedRead {
  readonly decoding: TypedDecoding
  readonly convert: Convert
}

export type TopicSettings = Pick<TopicDefinition, 'partitions' | 'replicationFactor' | 'config'>

/** A topic in this process or in another. */
export interface TopicSource {
  /** @param create the settings with which the topic is created if it does not exist */
  produce(records: readonly unknown[], create?: TopicSettings): Promise<ProducedRecord[]>
  messages(options: ReadOptions, read: TypedRead): Promise<StoredMessage[]>
  waitForMessages(goal: number | MessageTest, options: MessageWaitOptions, read: TypedRead): Promise<StoredMessage[]>
}

/** Returns the control `topic`. */
export const topicControl = (sourceOf: (name: string) => TopicSource, encodings: Encodings): TestControls['topic'] =>
  ((topic: string | TopicDefinition, schema?: StandardSchema) => {
    if (typeof topic === 'string') return { name: topic, ...withCallSites(namedTopic(schema, sourceOf(topic))) }
    if (!isObject(topic as unknown))
      throw new TypeError(`topic needs a name, such as 'orders', or the result of defineTopic, got ${topic}`)
    if (schema !== undefined) throw new TypeError('topic takes no schema beside a definition: give it to defineTopic')
    checkDefinition(topic)
    return { name: topic.name, ...withCallSites(definedTopic(topic, sourceOf(topic.name), encodings)) }
  }) as TestControls['topic']

function namedTopic(schema: StandardSchema | undefined, source: TopicSource) {
  if (schema !== undefined && !isStandardSchema(schema))
    throw new TypeError("the second argument of topic is a Standard Schema, such as one of Zod's")
  const checked = async (value: unknown, place: string) => (value === null ? null : fitted(schema!, value, place))
  const convert: Convert = async (messages) => {
    if (schema === undefined) return messages
    const converted: StoredMessage[] = []
    for (const message of messages) {
      const value = await checked(message.value, placeOf(message, 'value'))
      converted.push(convertedMessage(message, 'value', value, schema) as StoredMessage)
    }
    return converted
  }
  const read = { decoding: 'typed', convert } as const
  return {
    async produce(given: unknown) {
      const records = recordsWithValues(given, 'produce').map((one) =>
        schema ? beforeConversion(one, 'value', schema) : one,
      )
      for (const [index, { value }] of schema ? records.entries() : [])
        await checked(value, `produce, record ${index + 1}: the value`)
      return source.produce(records.map((record) => ({ ...record, typed: true })))
    },
    messages: (options: ReadOptions = {}) => source.messages(options, read),
    waitForMessages: (goal: number | MessageTest, options: MessageWaitOptions = {}) =>
      source.waitForMessages(goal, options, read),
  }
}

type RecordControls = Pick<TestControls, 'produce' | 'messages' | 'waitForMessages'>

/** Lets these controls take a definition in place of a name, with which they are those of `topic`. */
export function withDefinitions(named: RecordControls, topic: TestControls['topic']): RecordControls {
  const control =
    (name: keyof RecordControls) =>
    (first: unknown, ...rest: unknown[]) =>
      isObject(first)
        ? (async () => Reflect.apply(topic(first as never)[name], undefined, rest))()
        : Reflect.apply(named[name], undefined, [first, ...rest])
  return { produce: control('produce'), messages: control('messages'), waitForMessages: control('waitForMessages') }
}

function definedTopic(definition: TopicDefinition, source: TopicSource, encodings: Encodings) {
  const { name, partitions, replicationFactor, config } = definition
  const create =
    (partitions ?? replicationFactor ?? config) === undefined ? undefined : { partitions, replicationFactor, config }
  const load = async () => (await import('./defined-records.ts')).definedRecords(definition)
  const read = async (): Promise<TypedRead> => {
    const records = await load()
    return { decoding: records.decoding, convert: (messages) => records.read(messages) }
  }
  return {
    async produce(given: unknown) {
      const encode = async () => (await load()).toWrite(given, 'produce')
      return source.produce(await encodings.run(name, encode), create as TopicSettings | undefined)
    },
    messages: async (options: ReadOptions = {}) => source.messages(options, await read()),
    waitForMessages: async (goal: number | MessageTest, options: MessageWaitOptions = {}) =>
      source.waitForMessages(goal, options, await read()),
  }
}
