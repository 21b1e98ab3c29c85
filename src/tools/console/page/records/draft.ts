// A draft is the content of the dialog in which the user produces a record. This file creates drafts from stored
// records, and converts drafts to requests.
import type { Data, Proposal, Proposals, ShownRecord } from '../../answers.ts'
import { numberOf, pairsOf, type Values } from '../parts/fields.tsx'
import { indentedText } from '../parts/json.ts'
import { contentOf } from './bytes.ts'
import { inOriginalOrder, type Kept } from './header-order.ts'
import { withLineEndsOf } from './line-ends.ts'
import { subjectOf } from './subjects.tsx'

export type Part = 'key' | 'value'
type Header = ShownRecord['headers'][number]

export const formatOf = (subject: string): string => `subject:${subject}`
export const subjectIn = (format: string): string | undefined => /^subject:(.*)$/s.exec(format)?.[1]

/** These two formats give the bytes themselves, whatever is stated for the topic. */
export const isRaw = (format: string): boolean => format === 'text' || format === 'base64'

export interface Encoding {
  /** `text`, `base64`, a format without a schema, `file`, or `subject:NAME`. */
  readonly format: string
  /** Empty for the latest version. */
  readonly version: string
  /** Empty for the first message of a Protobuf schema. */
  readonly message: string
}

const plain = (format: string): Encoding => ({ format, version: '', message: '' })

export function proposed(proposal: Proposal | undefined): Encoding {
  if (!proposal?.format) return plain('text')
  const { format, subject, version, message } = proposal
  const name = subject !== null ? formatOf(subject) : format === 'bytes' ? 'base64' : format
  return { format: name, version: String(version ?? ''), message: message ?? '' }
}

export interface DraftPart extends Encoding {
  readonly text: string
  /**
   * The stored key or value of the record that the user is editing. The original is kept so that an unedited key or
   * value can be written back byte for byte.
   */
  readonly original?: Data | null
}

export interface Draft extends Readonly<Record<Part, DraftPart>> {
  readonly headers: string
  /** Headers that the dialog cannot show as `name=value` lines. They are copied unchanged from the original record. */
  readonly keptHeaders: readonly Kept<Header>[]
  /** The topic of the record that the user is editing. */
  readonly source?: string
  readonly partition?: string | undefined
  readonly acks?: string | undefined
}

export const emptyDraft = (proposals: Proposals | undefined): Draft => ({
  key: { text: '', ...proposed(proposals?.key) },
  value: { text: '', ...proposed(proposals?.value) },
  headers: '',
  keptHeaders: [],
})

/** Returns whether a record was loaded in full. Editing a truncated record would lose data. */
export const isComplete = ({ key, value, headers, headerCount }: ShownRecord): boolean =>
  headers.length === headerCount &&
  [key, value, ...headers.map((header) => header.value)].every(
    (data) => data === null || !(data.decoded?.isCut || contentOf(data).isCut),
  )

/** Where a copy comes from, and where it is meant to go. */
interface Way {
  readonly source: string
  readonly target: string
  readonly subjects: readonly string[]
  readonly proposals: Proposals | undefined
}

/** In its own topic a copy keeps its schema. In another it takes the subject of that topic, if there is one. */
function subjectOfCopy(part: Part, having: readonly string[], { source, target, subjects, proposals }: Way) {
  const stated = proposals?.[part].isStated ? proposals[part].subject : null
  const own = stated ?? subjects.find((name) => name === subjectOf(target, part))
  return own !== undefined && (source !== target || having.includes(own)) ? own : (having[0] ?? own)
}

function decodedPart(part: Part, { format, decoded }: Data, way: Way): DraftPart | undefined {
  if (decoded === null) return undefined
  const [text, message] = [indentedText(decoded.json), decoded.message ?? '']
  if (format !== null && format !== 'subject') return { text, format, version: '', message }
  const subject = subjectOfCopy(part, decoded.subjects, way)
  if (subject === undefined) return undefined
  const versions = decoded.versions.flatMap((one) => (one.subject === subject ? one.version : []))
  return { text, format: formatOf(subject), version: versions.length > 0 ? String(Math.max(...versions)) : '', message }
}

function storedPart(original: Data): DraftPart {
  const { isBinary, text } = contentOf(original)
  if (isBinary) return { text: original.base64, ...plain('base64') }
  // A text area turns every line end into `\n`. Do the same to the initial text, so that an untouched value does not
  // look edited.
  const format = original.format === 'json' && original.problem === null ? 'json' : 'text'
  return { text: text.replace(/\r\n?/g, '\n'), ...plain(format) }
}

/** Returns the values that prefill the produce dialog when the user copies an existing record. */
export function draftOf(record: ShownRecord, way: Way): Draft {
  const partOf = (part: Part): DraftPart => {
    const original = record[part]
    if (original === null) return { text: '', ...proposed(way.proposals?.[part]), original }
    return { ...(decodedPart(part, original, way) ?? storedPart(original)), original }
  }
  const lines: string[] = []
  const keptHeaders: Kept<Header>[] = []
  for (const header of record.headers) {
    const line = lineOf(header)
    if (line === undefined) keptHeaders.push({ header, after: lines.length })
    else lines.push(line)
  }
  return { key: partOf('key'), value: partOf('value'), headers: lines.join('\n'), keptHeaders, source: way.source }
}

/**
 * Formats a header as a `name=value` line. Returns undefined if parsing that line would not reproduce the header
 * exactly.
 */
function lineOf({ key, value }: Header): string | undefined {
  const content = value && contentOf(value)
  if (content === null || content.isBinary || key.includes('=')) return undefined
  const isPlain = [key, content.text].every((text) => text === text.trim() && !/[\r\n]/.test(text))
  return isPlain ? `${key}=${content.text}` : undefined
}

const filledPart = (part: Part, values: Values): DraftPart => ({
  text: values[part] ?? '',
  format: values[`${part}Format`]!,
  version: values[`${part}Version`] ?? '',
  message: values[`${part}Message`] ?? '',
})

const isSameEncoding = (one: Encoding, other: Encoding): boolean =>
  one.format === other.format && one.version === other.version && one.message === other.message

/** Returns a copy of the draft record, updated with what the user has entered in the produce dialog. */
export const filledIn = (draft: Draft, values: Values): Draft => ({
  key: filledPart('key', values),
  value: filledPart('value', values),
  headers: values.headers ?? '',
  keptHeaders: values.dropHeaders ? [] : draft.keptHeaders,
  partition: values.partition,
  acks: values.acks,
})

/**
 * Returns whether a key or value is written with its original bytes. It must not be edited. If a subject is selected,
 * those bytes must already use a schema of that subject.
 */
export function keepsBytes(now: DraftPart, initial: DraftPart): boolean {
  const [subject, { original }] = [subjectIn(now.format), initial]
  if (original === undefined || now.text !== initial.text || !isSameEncoding(now, initial)) return false
  return original === null || subject === undefined || original.decoded?.subjects.includes(subject) === true
}

const base64Of = (text: string): string =>
  btoa(Array.from(new TextEncoder().encode(text), (byte) => String.fromCharCode(byte)).join(''))

function editedFields(part: Part, now: DraftPart, initial: Draft): object {
  const { format, version, message } = now
  const { original } = initial[part]
  const stored =
    original && !original.decoded && (format === 'text' || format === 'json') ? contentOf(original).text : ''
  const text = withLineEndsOf(stored, now.text)
  if (isRaw(format)) return { [part]: format === 'text' ? base64Of(text) : text.trim(), [`${part}Encoding`]: 'base64' }
  const { file, hasNoIndexes, type } = original?.decoded ?? {}
  const source = { [`${part}Original`]: { topic: initial.source, base64: original?.base64, isChanged: true } }
  // No field of a record can ask for the schema file of another topic, or for Protobuf without indexes.
  if ((file || hasNoIndexes) && isSameEncoding(now, initial[part])) return { [part]: text, ...source }
  const subject = subjectIn(format)
  return {
    [part]: text,
    // The fields of Protobuf that are not changed keep their bytes.
    ...(type === 'PROTOBUF' && source),
    ...(subject === undefined ? { [`${part}Format`]: format } : { [`${part}Subject`]: subject }),
    [`${part}Version`]: numberOf(version),
    [`${part}Message`]: message || undefined,
  }
}

/**
 * Converts the content of the produce dialog to the record that is sent to the console's HTTP API. `initial` is the
 * content that the dialog had when it opened.
 */
export function recordOf(draft: Draft, initial: Draft, isTombstone: boolean): object {
  const linesOf = ({ headers }: Draft) => headers.split(/\r?\n/).filter((line) => line !== '')
  const headers = inOriginalOrder(linesOf(initial), linesOf(draft), draft.keptHeaders).flatMap<object>((header) =>
    typeof header === 'string' ? pairsOf(header) : { key: header.key, ...bytesOf('value', header.value) },
  )
  const value = isTombstone ? { value: null } : fieldsOf('value', draft.value, initial)
  return { ...fieldsOf('key', draft.key, initial), ...value, headers, partition: numberOf(draft.partition) }
}

export function fieldsOf(part: Part, now: DraftPart, initial: Draft): object {
  if (keepsBytes(now, initial[part])) return bytesOf(part, initial[part].original ?? null)
  return part === 'key' && now.text === '' ? {} : editedFields(part, now, initial)
}

const bytesOf = (part: Part, data: Data | null) =>
  data === null ? { [part]: null } : { [part]: data.base64, [`${part}Encoding`]: 'base64' }
