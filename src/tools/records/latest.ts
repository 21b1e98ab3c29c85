// Folds a log into what compaction would leave. Tests, `consume --latest` and the console all use it.
import { murmur2 } from '../../../protocol/records/partitioner.ts'
import type { DecodedRecord } from '../../../protocol/records/record.ts'
import { MIB } from '../../base/byte-size.ts'
import { heapLimitBytes } from '../../base/system/heap.ts'
import { processMemory } from '../../base/system/memory.ts'
import { withCommas } from '../../base/words.ts'
import { mergedByTime } from './merged.ts'
import { type Placed, ValueSpace } from './value-space.ts'

export interface LatestLimits {
  /** The number of live keys, in all partitions together. */
  readonly keys: number
  /** The size of their records: keys, values and headers. */
  readonly bytes: number
  /** The memory of the process, if that is not what the system tells. */
  readonly memoryBytes?: number
}

const LATEST_LIMITS: LatestLimits = { keys: 1_000_000, bytes: 256 * MIB }

/** What a header counts beside its name and value, since a record can have millions of empty ones. */
const HEADER_BYTES = 64

/** What a key takes on the heap beside its text, also while the records are sorted. */
const ENTRY_BYTES = 280
/** The records get this part of the memory that the program leaves, and of V8's heap. The rest is for garbage. */
const USABLE = { part: 3 / 4, programBytes: 80 * MIB }
/** This much fits anywhere, which spares a small read the look at the limits. */
const FEW_BYTES = 8 * MIB

/** The live keys exceed a limit. The message names the limit, and the caller adds what to do. */
export class TooManyKeysError extends RangeError {}

interface Source {
  readonly topic: string
  readonly partition: number
}

type LogRecord = DecodedRecord & { readonly hasAppendTime?: true }

export interface LatestRecord extends Source {
  readonly record: LogRecord
}

/**
 * Keys and headers are kept as Latin-1 strings. A slice would keep its whole batch in memory, and a small copy its pool.
 */
interface Entry extends Placed {
  readonly partition: number
  readonly key: string
  offset: number
  timestamp: number
  headers: readonly { readonly key: string; readonly value: string | undefined }[] | undefined
  hasAppendTime: boolean
  bytes: number
}

/**
 * An entry stands under the hash of its key, or under its key if another entry had that hash. Making and looking up a
 * string for each record would take longer than decoding the record.
 */
type Table = Map<number | string, Entry>

/** V8 hashes numbers without a secret. With only 18 bits, a producer cannot choose many that share a bucket. */
const hashOf = (key: Buffer): number => murmur2(key) >>> 14

function find(table: Table, key: Buffer): Entry | undefined {
  const entry = table.get(hashOf(key))
  return entry !== undefined && isSame(entry.key, key) ? entry : table.get(key.toString('latin1'))
}

function isSame(kept: string, key: Buffer): boolean {
  if (kept.length !== key.length) return false
  for (let at = 0; at < kept.length; at++) if (kept.charCodeAt(at) !== key[at]) return false
  return true
}

const bytesOf = (kept: string): Buffer => Buffer.from(kept, 'latin1')

/**
 * The newest record of each key in each partition. Keys are compared by their bytes. A tombstone removes its key, and
 * records without a key are left out. Memory grows with the live keys.
 */
export class LatestRecords {
  readonly #limits: LatestLimits
  readonly #topics = new Map<string, Map<number, Table>>()
  readonly #values: ValueSpace
  /** The part of `#bytes` that is on the heap. */
  #textBytes = 0
  #size = 0
  #bytes = 0
  #keyless = 0
  #memoryBytes: number | undefined

  constructor(limits: LatestLimits = LATEST_LIMITS) {
    this.#limits = limits
    this.#values = new ValueSpace(limits.bytes)
  }

  /** The number of live keys. */
  get size(): number {
    return this.#size
  }

  /** The number of records that were left out since they have no key. */
  get keyless(): number {
    return this.#keyless
  }

  /**
   * Takes the next committed records of a partition, in the order of their offsets. It keeps no reference to them.
   *
   * @throws TooManyKeysError as soon as the live keys exceed a limit
   */
  add(source: Source, records: Iterable<LogRecord>): void {
    const { topic, partition } = source
    const table = this.#topics
      .getOrInsertComputed(topic, () => new Map())
      .getOrInsertComputed(partition, () => new Map())
    for (const record of records) {
      const { key } = record
      if (key === null) this.#keyless++
      else if (record.value === null) this.#remove(table, key)
      else this.#keep(table, key, record, source)
    }
  }

  #remove(table: Table, key: Buffer): void {
    const entry = find(table, key)
    if (entry === undefined) return
    const hash = hashOf(key)
    table.delete(table.get(hash) === entry ? hash : entry.key)
    this.#size--
    this.#bytes -= entry.bytes
    this.#textBytes -= entry.bytes - entry.length
    this.#values.delete(entry)
  }

  #keep(table: Table, key: Buffer, { offset, timestamp, value, headers, hasAppendTime }: LogRecord, source: Source) {
    const { topic, partition } = source
    let entry = find(table, key)
    const isNew = entry === undefined
    if (entry === undefined) {
      const [text, hash] = [key.toString('latin1'), hashOf(key)]
      entry = {
        partition,
        key: text,
        offset,
        timestamp,
        start: 0,
        length: 0,
        room: 0,
        index: -1,
        headers: undefined,
        hasAppendTime: false,
        bytes: 0,
      }
      table.set(table.has(hash) ? text : hash, entry)
      this.#size++
    }
    let bytes = key.length + value!.length
    for (const header of headers) bytes += HEADER_BYTES + header.key.length + (header.value?.length ?? 0)
    this.#bytes += bytes - entry.bytes
    if (this.#size > this.#limits.keys)
      throw new TooManyKeysError(`${topic} has more than ${withCommas(this.#limits.keys)} live keys`)
    if (this.#bytes > this.#limits.bytes)
      throw new TooManyKeysError(`the latest records of ${topic} take more than ${this.#limits.bytes / MIB} MiB`)
    this.#textBytes += bytes - value!.length - (entry.bytes - entry.length)
    entry.bytes = bytes
    entry.offset = offset
    entry.timestamp = timestamp
    const usedBytes = this.#values.usedBytes
    this.#values.set(entry, value!)
    if (isNew || headers.length > 0 || this.#values.usedBytes > usedBytes) this.#ensureFits(topic)
    entry.headers =
      headers.length === 0 ? undefined : headers.map((one) => ({ key: one.key, value: one.value?.toString('latin1') }))
    entry.hasAppendTime = hasAppendTime === true
  }

  #ensureFits(topic: string): void {
    const heapBytes = this.#size * ENTRY_BYTES + this.#textBytes
    const allBytes = heapBytes + this.#values.usedBytes
    if (allBytes < FEW_BYTES) return
    this.#memoryBytes ??= this.#limits.memoryBytes ?? processMemory().household.bytes
    const refuse = (what: string, bytes: number) =>
      new TooManyKeysError(`the latest records of ${topic} do not fit into ${what} of ${Math.floor(bytes / MIB)} MiB`)
    if (allBytes > USABLE.part * (this.#memoryBytes - USABLE.programBytes))
      throw refuse("the process's memory", this.#memoryBytes)
    if (heapBytes > USABLE.part * heapLimitBytes()) throw refuse("V8's heap", heapLimitBytes())
  }

  /** Returns whether a record is still the newest of its key. */
  holds({ topic, partition }: Source, offset: number, key: Uint8Array): boolean {
    const table = this.#topics.get(topic)?.get(partition)
    return table !== undefined && find(table, Buffer.from(key))?.offset === offset
  }

  /**
   * Yields the records of one topic after another, as a read of the fully compacted log would: partitions are merged by
   * timestamp, and each keeps its order. Add nothing before the last record has been taken.
   *
   * @param from returns the first offset that is wanted of a partition
   */
  *records(from: (partition: number) => number = () => 0): Generator<LatestRecord, void, void> {
    for (const [topic, tables] of this.#topics) {
      const found = [...tables].flatMap(([partition, table]) => {
        const first = from(partition)
        return [...table.values()]
          .filter(({ offset }) => offset >= first)
          .sort((one, other) => one.offset - other.offset)
      })
      for (const entry of mergedByTime(found, ({ partition, timestamp }) => ({ partition, timestampMs: timestamp })))
        yield { topic, partition: entry.partition, record: recordOf(entry, this.#values.get(entry)) }
    }
  }
}

const recordOf = ({ offset, timestamp, key, headers = [], hasAppendTime }: Entry, value: Buffer): LogRecord => ({
  offset,
  timestamp,
  key: bytesOf(key),
  value,
  headers: headers.map((one) => ({ key: one.key, value: one.value === undefined ? null : bytesOf(one.value) })),
  ...(hasAppendTime && { hasAppendTime }),
})
