import type { DecodedRecord } from '../../protocol/records/record.ts'
import { toRecordJson } from '../base/record-json.ts'

export interface OutputOptions {
  json: boolean
  keySeparator: string | undefined
}

type Format = (record: DecodedRecord, partition: number) => Buffer

const LINE_END = Buffer.from('\n')

/** Formats records as lines: unchanged bytes, or JSON. */
export function recordFormat(topic: string, { json, keySeparator }: OutputOptions): Format {
  if (json) return (record, partition) => Buffer.from(`${JSON.stringify(toRecordJson(topic, partition, record))}\n`)
  if (keySeparator === undefined) return ({ value }) => Buffer.concat([value ?? EMPTY, LINE_END])
  const separator = Buffer.from(keySeparator)
  return ({ key, value }) => Buffer.concat([key ?? EMPTY, separator, value ?? EMPTY, LINE_END])
}

const EMPTY = Buffer.alloc(0)
