// Writes and reads the values of a topic as objects: by its subjects in the schema registry, or else as JSON.
import { isObject } from '../../base/json/value.ts'
import type { ClusterView } from './cluster-view.ts'
import { decodedMessages, lookupOf, withValue } from './framed-records.ts'
import type { DecodedMessage, StoredMessage } from './types.ts'

const isTyped = (record: unknown): record is Record<string, unknown> => isObject(record) && record.typed === true

export const hasTypedRecords = (records: unknown): records is readonly unknown[] =>
  Array.isArray(records) && records.some(isTyped)

/** Returns the subject that the usual strategy of serializers gives to a topic's keys or values, if it exists. */
async function subjectOf(view: ClusterView, topic: string, part: 'key' | 'value'): Promise<string | undefined> {
  const subject = `${topic}-${part}`
  return (await lookupOf(view)?.byVersion(subject, 'latest')) && subject
}

/** `produce` takes a string for finished JSON. */
const quoted = (data: unknown): unknown => (typeof data === 'string' ? JSON.stringify(data) : data)

/** Replaces the mark `typed` of records by the topic's subjects. */
export async function withSubjects(view: ClusterView, topic: string, records: readonly unknown[]): Promise<unknown[]> {
  const [keySubject, valueSubject] = [await subjectOf(view, topic, 'key'), await subjectOf(view, topic, 'value')]
  return records.map((record) => {
    if (!isTyped(record)) return record
    const { typed: _, ...fields } = record
    return {
      ...(keySubject && { keySubject }),
      ...(valueSubject && { valueSubject }),
      ...fields,
      key: keySubject && !fields.keyEncoding ? quoted(fields.key) : fields.key,
      value: fields.valueEncoding ? fields.value : quoted(fields.value),
    }
  })
}

/** @throws RangeError that names the first record whose value does not parse */
export async function parsedMessages(
  view: ClusterView,
  topic: string,
  messages: readonly StoredMessage[],
): Promise<DecodedMessage[]> {
  const [keySubject, valueSubject] = [await subjectOf(view, topic, 'key'), await subjectOf(view, topic, 'value')]
  const decoded = keySubject || valueSubject ? await decodedMessages(view, messages) : messages
  return decoded.map((one, index) => {
    const { value: text, offset, partition } = messages[index]!
    if (text === null || one.value !== text) return one
    const refusal = (problem: string) =>
      new RangeError(`the value at offset ${offset} of ${topic}-${partition} ${problem}`)
    if (valueSubject) throw refusal(`has no schema id, although the registry has the subject ${valueSubject}`)
    try {
      return withValue(one, one.key, JSON.parse(text))
    } catch {
      throw refusal(
        text.startsWith('\0')
          ? `is not JSON, and may have a schema id, but no registry of this broker has the subject ${topic}-value`
          : `is not JSON: ${JSON.stringify(text.slice(0, 40))}${text.length > 40 ? '…' : ''}`,
      )
    }
  })
}
