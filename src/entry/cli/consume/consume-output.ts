import type { DecodedRecord } from '../../../../protocol/records/record.ts'
import type { TopicPartition } from '../../../tools/client/topic-partitions.ts'
import { toRecordJson } from '../../../tools/records/record-json.ts'
import { CommandError } from '../common/command-error.ts'
import type { OutputBuffer } from '../common/output-buffer.ts'
import { unescapedBytes } from '../escapes.ts'

export interface OutputOptions {
  json: boolean
  format: string | undefined
  keySeparator: string | undefined
}

type Field = (record: DecodedRecord, source: TopicPartition) => Buffer | string | number | null

const value: Field = (record) => record.value
const valueLength: Field = (record) => record.value?.length ?? -1
const timestamp: Field = (record) => record.timestamp

/**
 * Maps each `%` token of a format string to the record field that it prints. The tokens are those of the Kafka client
 * kcat, plus `v`, `V` and `d` from Redpanda's client rpk.
 */
const FIELDS: Readonly<Record<string, Field>> = {
  t: (_, { topic }) => topic,
  p: (_, { partition }) => partition,
  o: ({ offset }) => offset,
  T: timestamp,
  d: timestamp,
  k: ({ key }) => key,
  K: ({ key }) => key?.length ?? -1,
  s: value,
  v: value,
  S: valueLength,
  V: valueLength,
  R: (record) => {
    const length = Buffer.alloc(4)
    length.writeInt32BE(record.value?.length ?? -1)
    return length
  },
  h: ({ headers }) =>
    Buffer.concat(
      headers.flatMap(({ key, value }, index) => [`${index > 0 ? ',' : ''}${key}=`, value ?? 'NULL'].map(bytesOf)),
    ),
  '%': () => '%',
}

export const FORMAT_TOKENS =
  '%t topic, %p partition, %o offset, %T timestamp, %k key, %s value, %K and %S their lengths, %h headers, %% a percent sign'

const bytesOf = (printed: ReturnType<Field>): Buffer =>
  Buffer.isBuffer(printed) ? printed : Buffer.from(String(printed ?? ''))

export type RecordFormat = (record: DecodedRecord, source: TopicPartition, output: OutputBuffer) => void

/**
 * Returns the function that formats a record for output: as a line of raw bytes, by a format string, or as JSON. Throws
 * CommandError if the options are invalid.
 */
export function recordFormat({ json, format, keySeparator }: OutputOptions): RecordFormat {
  if (format !== undefined && (json || keySeparator !== undefined))
    throw new CommandError(
      `--format cannot be combined with --${json ? 'json' : 'key-separator'}: leave out one of them.`,
    )
  if (json)
    return (record, { topic, partition }, output) =>
      output.add(`${JSON.stringify(toRecordJson(topic, partition, record))}\n`)
  const fields = parseFormat(
    format ?? (keySeparator === undefined ? '%s\n' : `%k${keySeparator.replaceAll('%', '%%')}%s\n`),
  )
  return (record, source, output) => {
    for (const field of fields) {
      const printed = field(record, source)
      if (printed !== null) output.add(typeof printed === 'number' ? String(printed) : printed)
    }
  }
}

function parseFormat(format: string): Field[] {
  // Even elements are literal text, and odd elements are the letters of `%` placeholders: `a%kb` gives `['a', 'k',
  // 'b']`.
  return format.split(/%(.?)/su).flatMap((part, index) => {
    if (index % 2 === 0) {
      const bytes = unescapedBytes(part)
      return bytes.length === 0 ? [] : () => bytes
    }
    const field = FIELDS[part]
    if (field === undefined) throw new CommandError(`--format has the unknown token %${part}: use ${FORMAT_TOKENS}.`)
    return field
  })
}
