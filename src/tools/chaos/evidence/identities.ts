import { ProtocolError } from '../../../../protocol/errors.ts'
import { batches } from '../../../../protocol/records/batch.ts'
import { type DecodedRecord, readRecords } from '../../../../protocol/records/record.ts'
import { parseExactJson } from '../../../base/json/parse.ts'
import { isList, isObject, type Json, own, printJson } from '../../../base/json/value.ts'
import { KeptSchemas } from '../../controls/kept-schemas.ts'
import type { ClusterView } from '../../local-cluster/cluster-view.ts'
import type { Match, RecordPart } from '../verdicts/verdict.ts'
import { Column } from './column.ts'
import { NO_KEY } from './fingerprints.ts'
import { hashOfBytes, hashOfText } from './hasher.ts'

const MAX_BATCH_BYTES = 16 * 1024 * 1024
/** The most bytes of records that may wait for their schema. */
const MAX_WAITING_BYTES = 32 * 1024 * 1024
const RECORD_OVERHEAD = 500
const JSON_LIMITS = { maxDepth: 100, fail: (problem: string) => new SyntaxError(problem) }

/**
 * Keeps the hash of the header or field by which an output is matched with its input, or NO_KEY for a record without
 * that part. Records have the same numbers as in `Fingerprints`.
 */
export class Identities {
  readonly asInput = new Column(Float64Array)
  readonly asOutput = new Column(Float64Array)
  /** The topics with records that could not be read. A missing identity proves nothing there. */
  readonly unreadable = new Set<string>()
  /** The topics in which some record has the part that is named for outputs. */
  readonly withOutputPart = new Set<string>()
  readonly #match: Match
  readonly #schemas: KeptSchemas
  #decoding: Promise<void> = Promise.resolve()
  #waitingBytes = 0

  constructor(view: ClusterView, match: Match) {
    this.#match = match
    this.#schemas = new KeptSchemas(view)
  }

  /** Resolves when the records that were added so far have been decoded by their schemas. */
  settled(): Promise<void> {
    return this.#decoding
  }

  /** Adds the records of `bytes`, the last of which has the number `end - 1`. */
  add(bytes: Buffer, topic: string, end: number): void {
    let number = this.asInput.length
    for (const column of [this.asInput, this.asOutput]) while (column.length < end) column.push(NO_KEY)
    try {
      // The bytes are copied, since the buffer of a request is reused before a schema has been looked up.
      for (const batch of batches(Buffer.from(bytes)))
        for (const record of readRecords(batch, { maxBytes: MAX_BATCH_BYTES })) this.#read(number++, record, topic)
    } catch (error) {
      if (!(error instanceof ProtocolError)) throw error
      this.unreadable.add(topic)
    }
  }

  #read(number: number, record: DecodedRecord, topic: string): void {
    const { input, output } = this.#match
    const uses = (kind: RecordPart['kind']) => input.kind === kind || output.kind === kind
    const needed = { ...record, key: uses('key') ? record.key : null, value: uses('field') ? record.value : null }
    const set = (plain: DecodedRecord) => {
      const value = plain.value === null ? undefined : jsonOf(plain.value.toString())
      const asOutput = hashOfPart(output, plain, value)
      if (asOutput !== NO_KEY) this.withOutputPart.add(topic)
      this.asInput.set(number, hashOfPart(input, plain, value))
      // A dead letter is usually a copy of its input, and so lacks the part that other outputs have.
      this.asOutput.set(number, asOutput || this.asInput.get(number))
    }
    if (!this.#schemas.mayDecode(topic, needed)) set(needed)
    else if (this.#waitingBytes > MAX_WAITING_BYTES) this.unreadable.add(topic)
    else {
      const bytes = RECORD_OVERHEAD + (record.key?.length ?? 0) + (record.value?.length ?? 0)
      this.#waitingBytes += bytes
      this.#decoding = this.#decoding.then(async () => {
        if (!this.unreadable.has(topic))
          await this.#schemas.decode(topic, needed).then(set, () => this.unreadable.add(topic))
        this.#waitingBytes -= bytes
      })
    }
  }
}

function jsonOf(text: string): Json | undefined {
  try {
    return parseExactJson(text, JSON_LIMITS)
  } catch {
    return undefined
  }
}

/** Hashes a part as text, so that the key `17` matches the fields `17` and `"17"`. */
function hashOfPart({ kind, name }: RecordPart, { key, headers }: DecodedRecord, value: Json | undefined): number {
  if (kind !== 'field') {
    const bytes = kind === 'key' ? key : headers.findLast((header) => header.key === name)?.value
    return bytes ? hashOfBytes(bytes) : NO_KEY
  }
  const field = name.split('.').reduce(childOf, value ?? null)
  return field === null ? NO_KEY : hashOfText(typeof field === 'string' ? field : printJson(field))
}

function childOf(parent: Json, name: string): Json {
  if (isList(parent)) return parent[Number(name)] ?? null
  return isObject(parent) ? (own(parent, name) ?? null) : null
}
