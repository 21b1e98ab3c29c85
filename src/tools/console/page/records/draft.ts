// A draft is the content of the dialog in which the user produces a record. This file creates drafts from stored
// records, and converts drafts to requests.
import type { Data, ShownRecord } from '../../answers.ts'
import { numberOf, pairsOf, type Values } from '../parts/fields.tsx'
import { indentedText } from '../parts/json.ts'
import { contentOf } from './bytes.ts'
import { subjectOf } from './subjects.tsx'

export type Part = 'key' | 'value'

/**
 * The ways to turn a typed-in key or value into bytes, with their labels. In addition, each schema registry subject is
 * available as the format `subject:NAME`.
 */
export const FORMATS = { text: 'Text, not encoded', base64: 'Bytes in Base64' }

export const formatOf = (subject: string): string => `subject:${subject}`
export const subjectIn = (format: string): string | undefined => /^subject:(.*)$/s.exec(format)?.[1]

export interface DraftPart {
  readonly text: string
  readonly format: string
  /**
   * The stored key or value of the record that the user is editing. The original is kept so that an unedited key or
   * value can be written back byte for byte.
   */
  readonly original?: Data | null
}

export interface Draft extends Readonly<Record<Part, DraftPart>> {
  readonly headers: string
  /** Headers that the dialog cannot show as `name=value` lines. They are copied unchanged from the original record. */
  readonly keptHeaders: ShownRecord['headers']
  readonly partition?: string | undefined
  readonly acks?: string | undefined
}

/**
 * Returns the initial content of the dialog that produces a record. If the topic has a schema registry subject for its
 * keys, that subject is preselected as the format of the key. The same applies to the value.
 */
export function emptyDraft(topic: string, subjects: readonly string[]): Draft {
  const empty = (part: Part) => {
    const subject = subjectOf(topic, part)
    return { text: '', format: subjects.includes(subject) ? formatOf(subject) : 'text' }
  }
  return { key: empty('key'), value: empty('value'), headers: '', keptHeaders: [] }
}

/** Returns whether a record was loaded in full. Editing a truncated record would lose data. */
export const isComplete = ({ key, value, headers, headerCount }: ShownRecord): boolean =>
  headers.length === headerCount &&
  [key, value, ...headers.map((header) => header.value)].every(
    (data) => data === null || !(data.decoded?.isCut || contentOf(data).isCut),
  )

/** Returns the values that prefill the produce dialog when the user copies an existing record to `topic`. */
export function draftOf(record: ShownRecord, topic: string, subjects: readonly string[]): Draft {
  const partOf = (part: Part): DraftPart => {
    const original = record[part]
    if (original === null) return { text: '', format: 'text', original }
    const { decoded } = original
    const own = subjectOf(topic, part)
    const subject = decoded && (subjects.includes(own) ? own : decoded.subjects[0])
    if (subject) return { text: indentedText(decoded.json), format: formatOf(subject), original }
    const { isBinary, text } = contentOf(original)
    // A text area turns every line end into `\n`. Do the same to the initial text, so that an untouched value does not
    // look edited.
    if (!isBinary) return { text: text.replace(/\r\n?/g, '\n'), format: 'text', original }
    return { text: original.base64, format: 'base64', original }
  }
  const lines = record.headers.map(lineOf)
  return {
    key: partOf('key'),
    value: partOf('value'),
    headers: lines.filter((line) => line !== undefined).join('\n'),
    keptHeaders: record.headers.filter((_, index) => lines[index] === undefined),
  }
}

/**
 * Formats a header as a `name=value` line. Returns undefined if parsing that line would not reproduce the header
 * exactly.
 */
function lineOf({ key, value }: ShownRecord['headers'][number]): string | undefined {
  const content = value && contentOf(value)
  if (content === null || content.isBinary || key.includes('=')) return undefined
  const isPlain = [key, content.text].every((text) => text === text.trim() && !/[\r\n]/.test(text))
  return isPlain ? `${key}=${content.text}` : undefined
}

/** Returns a copy of the draft record, updated with what the user has entered in the produce dialog. */
export const filledIn = (draft: Draft, values: Values): Draft => ({
  key: { text: values.key ?? '', format: values.keyFormat! },
  value: { text: values.value ?? '', format: values.valueFormat! },
  headers: values.headers ?? '',
  keptHeaders: values.dropHeaders ? [] : draft.keptHeaders,
  partition: values.partition,
  acks: values.acks,
})

/**
 * Converts the content of the produce dialog to the record that is sent to the console's HTTP API. `initial` is the
 * content that the dialog had when it opened.
 */
export function recordOf(draft: Draft, initial: Draft, isTombstone: boolean): object {
  const fieldsOf = (part: Part) => {
    const { text, format } = draft[part]
    const { original } = initial[part]
    const subject = subjectIn(format)
    const isUnchanged = original !== undefined && text === initial[part].text && format === initial[part].format
    const hasSchemaOf = (name: string) => original?.decoded?.subjects.includes(name) === true
    if (part === 'value' && isTombstone) return { value: null }
    // If a key or value was not edited, resend its original bytes. When a schema subject is selected, do so only if
    // those bytes already use a schema of that subject.
    if (isUnchanged && (subject === undefined || hasSchemaOf(subject))) return bytesOf(part, original)
    if (part === 'key' && text === '') return {}
    if (format === 'base64') return { [part]: text.trim(), [`${part}Encoding`]: 'base64' }
    const message = subject && format === initial[part].format ? original?.decoded?.message : undefined
    return { [part]: text, [`${part}Subject`]: subject, [`${part}Message`]: message }
  }
  const kept = draft.keptHeaders.map(({ key, value }) => ({ key, ...bytesOf('value', value) }))
  const headers = [...pairsOf(draft.headers), ...kept]
  return { ...fieldsOf('key'), ...fieldsOf('value'), headers, partition: numberOf(draft.partition) }
}

const bytesOf = (part: Part, data: Data | null) =>
  data === null ? { [part]: null } : { [part]: data.base64, [`${part}Encoding`]: 'base64' }
