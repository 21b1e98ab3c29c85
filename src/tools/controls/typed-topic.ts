import { isObject } from '../../base/json/value.ts'
import { listed } from '../../base/words.ts'
import { beforeConversion } from '../records/copies.ts'
import { listOfRecords } from '../records/given-records.ts'
import { convertedMessage, placeOf } from '../records/messages.ts'
import { withCallSites } from './call-site.ts'
import type { MessageTest, MessageWaitOptions, ProducedRecord, StoredMessage } from './controls.ts'
import type { SchemaIssue, StandardSchema, TypedTopic } from './topic-types.ts'

/** Changes or refuses the records that a read has found. */
export type Convert = (messages: StoredMessage[]) => Promise<StoredMessage[]>

/** A topic in this process or in another. Its reads parse the values, and pass them through `convert`. */
export interface TopicSource {
  produce(records: readonly unknown[]): Promise<ProducedRecord[]>
  messages(convert: Convert): Promise<StoredMessage[]>
  waitForMessages(goal: number | MessageTest, options: MessageWaitOptions, convert: Convert): Promise<StoredMessage[]>
}

export function typedTopic<Input, Output>(
  name: string,
  schema: StandardSchema<Input, Output> | undefined,
  source: TopicSource,
): TypedTopic<Input, Output> {
  if (typeof name !== 'string') throw new TypeError(`topic needs a name, such as 'orders', got ${name}`)
  if (schema !== undefined && typeof schema?.['~standard']?.validate !== 'function')
    throw new TypeError("the second argument of topic is a Standard Schema, such as one of Zod's")
  const fitted = async (value: unknown, place: string): Promise<unknown> => {
    if (schema === undefined || value === null) return value
    const result = await schema['~standard'].validate(value)
    if (result.issues) throw new TypeError(`${place} does not fit the schema: ${listed(result.issues.map(issueText))}`)
    return result.value
  }
  const convert: Convert = async (messages) => {
    if (schema === undefined) return messages
    const checked: StoredMessage[] = []
    for (const message of messages) {
      const value = await fitted(message.value, placeOf(message, 'value'))
      checked.push(convertedMessage(message, value, schema) as StoredMessage)
    }
    return checked
  }
  const methods = withCallSites({
    async produce(given: unknown) {
      const records = listOfRecords(given, 'produce').map((one) =>
        schema && isObject(one) ? beforeConversion(one, schema) : one,
      )
      for (const [index, record] of records.entries()) {
        const place = `produce, record ${index + 1}`
        if (!isObject(record) || record.value === undefined)
          throw new TypeError(`${place}: put the object under "value", as in { key: '17', value: { cents: 500 } }`)
        if (schema !== undefined) await fitted(record.value, `${place}: the value`)
      }
      return source.produce(records.map((record) => ({ ...(record as object), typed: true })))
    },
    messages: () => source.messages(convert),
    waitForMessages: (goal: number | MessageTest, options: MessageWaitOptions = {}) =>
      source.waitForMessages(goal, options, convert),
  })
  return { name, ...methods } as TypedTopic<Input, Output>
}

function issueText({ message, path = [] }: SchemaIssue): string {
  const place = path.map((step) => String(typeof step === 'object' ? step.key : step)).join('.')
  return place === '' ? message : `${place}: ${message}`
}
