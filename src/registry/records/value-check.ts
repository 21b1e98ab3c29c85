import { ErrorCode, ProtocolError } from '../../../protocol/errors.ts'
import { batches } from '../../../protocol/records/batch.ts'
import { type DecodedRecord, readRecords } from '../../../protocol/records/record.ts'
import type { System } from '../../base/ports.ts'
import { Slices } from '../../base/scheduling/slices.ts'
import { RegistryError } from '../errors.ts'
import { ValueError } from '../formats/schema.ts'
import { RecordCodec } from './codec.ts'
import { describeName, unframe } from './framing.ts'
import type { SchemaLookup } from './lookup.ts'

/**
 * The largest size, after decompression, of a batch that can be validated. The size is limited because a batch is
 * decompressed in one synchronous step, which blocks the event loop.
 */
const MAX_INFLATED_BYTES = 16 * 1024 * 1024

export interface BatchRefusal {
  readonly errorCode: ErrorCode
  readonly errorMessage: string
  readonly recordErrors: { batchIndex: number; message: string }[]
}

/** Checks that the record values of selected topics match a schema that is registered under `<topic>-value`. */
export class ValueCheck {
  readonly #system: Pick<System, 'clock' | 'timers'>
  readonly #lookup: SchemaLookup
  readonly #codec: RecordCodec
  readonly #topics: readonly string[]

  /**
   * @param topics the topics whose record values are validated. Each item is a name, or a pattern such as `shop-*`.
   */
  constructor(system: Pick<System, 'clock' | 'timers'>, lookup: SchemaLookup, topics: readonly string[]) {
    this.#system = system
    this.#lookup = lookup
    this.#codec = new RecordCodec(lookup)
    this.#topics = topics
  }

  /**
   * Validates the batches, and returns one result per batch: an error or undefined. Validation yields to the event loop
   * between records, so that other clients are served.
   */
  async refusals(entries: readonly { topic: string; records: Buffer }[]): Promise<(BatchRefusal | undefined)[]> {
    const slices = new Slices(this.#system)
    const refusals: (BatchRefusal | undefined)[] = []
    for (const { topic, records } of entries)
      refusals.push(this.#covers(topic) ? await this.#refusal(`${topic}-value`, records, slices) : undefined)
    return refusals
  }

  /**
   * Returns whether validation is enabled for the topic, by name or by a pattern such as `shop-*`. Patterns never match
   * internal topics (those with a leading underscore).
   */
  #covers(topic: string): boolean {
    const begins = (prefix: string) => topic.startsWith(prefix) && !topic.startsWith('_')
    return this.#topics.some((name) => name === topic || (name.endsWith('*') && begins(name.slice(0, -1))))
  }

  async #refusal(subject: string, records: Buffer, slices: Slices): Promise<BatchRefusal | undefined> {
    const known = new Set<string>()
    let batchIndex = 0
    try {
      for (const batch of batches(records)) {
        batch.ensureValid()
        if (batch.magic < 2) throw new ValueError('only records of Kafka 0.11 and later can be checked')
        for (const record of readRecords(batch, { maxBytes: MAX_INFLATED_BYTES })) {
          if (slices.isOver) await slices.rest()
          await this.#check(subject, record, known)
          batchIndex++
        }
      }
      return undefined
    } catch (error) {
      const refusal = (errorCode: ErrorCode) => ({
        errorCode,
        errorMessage: (error as Error).message,
        recordErrors: [],
      })
      if (error instanceof ProtocolError) return refusal(error.code)
      // If the registry is unavailable, return an error that producers retry.
      if (error instanceof RegistryError) return refusal(ErrorCode.REQUEST_TIMED_OUT)
      if (!(error instanceof ValueError)) throw error
      const message = `The value does not fit the subject ${subject}: ${error.message}`
      return { errorCode: ErrorCode.INVALID_RECORD, errorMessage: message, recordErrors: [{ batchIndex, message }] }
    }
  }

  /**
   * Checks that a record's value was encoded with one of the subject's schemas, and throws a ValueError if not. A null
   * value always passes. `known` caches which schemas belong to the subject.
   */
  async #check(subject: string, { value, headers }: DecodedRecord, known: Set<string>): Promise<void> {
    if (value === null) return
    const framed = unframe(value, headers, 'value')
    if (framed === undefined) throw new ValueError('it does not begin with a zero byte and the id of a schema')
    const schema = await this.#codec.schema(framed.name)
    const name = describeName(framed.name)
    if (!known.has(name) && !(await this.#lookup.subjectsOf(framed.name))?.includes(subject))
      throw new ValueError(`the schema with the ${name} is not a version of the subject`)
    known.add(name)
    schema.validate(framed.payload)
  }
}
