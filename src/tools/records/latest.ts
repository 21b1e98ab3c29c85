// Folds a log into what compaction would leave. Tests, `consume --latest` and the console all use it.
import { murmur2 } from '../../../protocol/records/partitioner.ts'
import type { DecodedRecord } from '../../../protocol/records/record.ts'
import { MIB } from '../../base/byte-size.ts'
import { withCommas } from '../../base/words.ts'
import { mergedByTime } from './merged.ts'

export interface LatestLimits {
  /** The number of live keys, in all partitions together. */
  readonly keys: number
  /** The size of their records: keys, values and headers. */
  readonly bytes: number
}

const LATEST_LIMITS: LatestLimits = { keys: 1_000_000, bytes: 256 * MIB }

/** What a header counts beside its name and value, since a record can have millions of empty ones. */
const HEADER_BYTES = 64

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
 * Keys and headers are kept as Latin-1 strings. A slice would keep its whole batch in memory, and a small copy its pool
 * of 8 KiB.
 */
interface Entry {
  readonly key: string
  readonly slot: number | string
  offset: number
  timestamp: number
  /** Where the value lies among all values, and how many bytes are reserved for it there. */
  start: number
  length: number
  room: number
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

/** The values of a key vary in length. Without spare room they would keep moving, and fill the buffer again and again. */
const roomFor = (length: number): number => length + (length >> 3)

const bytesOf = (kept: string): Buffer => Buffer.from(kept, 'latin1')

/**
 * The newest record of each key in each partition. Keys are compared by their bytes. A tombstone removes its key, and
 * records without a key are left out. Memory grows with the live keys.
 */
export class LatestRecords {
  readonly #limits: LatestLimits
  readonly #topics = new Map<string, Map<number, Table>>()
  /** An update overwrites its key's value here, since a new object for each would outlive the young generation. */
  #values = Buffer.alloc(0)
  #used = 0
  #size = 0
  #bytes = 0
  #keyless = 0

  constructor(limits: LatestLimits = LATEST_LIMITS) {
    this.#limits = limits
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
  add({ topic, partition }: Source, records: Iterable<LogRecord>): void {
    const tables = this.#topics.get(topic) ?? new Map<number, Table>()
    const table = tables.get(partition) ?? new Map()
    this.#topics.set(topic, tables.set(partition, table))
    for (const record of records) {
      const { key } = record
      if (key === null) this.#keyless++
      else if (record.value === null) this.#remove(table, key)
      else this.#keep(table, key, record, topic)
    }
  }

  #remove(table: Table, key: Buffer): void {
    const entry = find(table, key)
    if (entry === undefined) return
    table.delete(entry.slot)
    this.#size--
    this.#bytes -= entry.bytes
  }

  #keep(table: Table, key: Buffer, { offset, timestamp, value, headers, hasAppendTime }: LogRecord, topic: string) {
    let entry = find(table, key)
    if (entry === undefined) {
      const [text, hash] = [key.toString('latin1'), hashOf(key)]
      entry = {
        key: text,
        slot: table.has(hash) ? text : hash,
        offset,
        timestamp,
        start: 0,
        length: 0,
        room: 0,
        headers: undefined,
        hasAppendTime: false,
        bytes: 0,
      }
      table.set(entry.slot, entry)
      this.#size++
    }
    let bytes = key.length + value!.length
    for (const header of headers) bytes += HEADER_BYTES + header.key.length + (header.value?.length ?? 0)
    this.#bytes += bytes - entry.bytes
    if (this.#size > this.#limits.keys)
      throw new TooManyKeysError(`${topic} has more than ${withCommas(this.#limits.keys)} live keys`)
    if (this.#bytes > this.#limits.bytes)
      throw new TooManyKeysError(`the latest records of ${topic} take more than ${this.#limits.bytes / MIB} MiB`)
    entry.bytes = bytes
    entry.offset = offset
    entry.timestamp = timestamp
    this.#store(entry, value!)
    entry.headers =
      headers.length === 0 ? undefined : headers.map((one) => ({ key: one.key, value: one.value?.toString('latin1') }))
    entry.hasAppendTime = hasAppendTime === true
  }

  #store(entry: Entry, value: Buffer): void {
    if (value.length > entry.room) {
      entry.length = 0
      if (roomFor(value.length) > this.#values.length - this.#used) this.#repack()
      this.#place(entry, value.length)
    }
    entry.length = value.length
    this.#values.set(value, entry.start)
  }

  #place(entry: Entry, length: number): void {
    entry.start = this.#used
    entry.room = roomFor(length)
    this.#used += entry.room
  }

  /** Drops the bytes that no key uses. `#bytes` includes the value that is about to be stored. */
  #repack(): void {
    const old = this.#values
    this.#values = Buffer.allocUnsafeSlow(Math.ceil(1.5 * this.#bytes))
    this.#used = 0
    for (const tables of this.#topics.values())
      for (const table of tables.values())
        for (const entry of table.values()) {
          old.copy(this.#values, this.#used, entry.start, entry.start + entry.length)
          this.#place(entry, entry.length)
        }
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
          .map((entry) => ({ partition, timestampMs: entry.timestamp, entry }))
      })
      for (const { partition, entry } of mergedByTime(found, (one) => one))
        yield {
          topic,
          partition,
          record: recordOf(entry, this.#values.subarray(entry.start, entry.start + entry.length)),
        }
    }
  }
}

const recordOf = ({ offset, timestamp, key, headers = [], hasAppendTime }: Entry, value: Buffer): LogRecord => ({
  offset,
  timestamp,
  key: bytesOf(key),
  value: Buffer.from(value),
  headers: headers.map((one) => ({ key: one.key, value: one.value === undefined ? null : bytesOf(one.value) })),
  ...(hasAppendTime && { hasAppendTime }),
})
