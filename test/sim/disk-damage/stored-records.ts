import { crc32c } from '../../../protocol/checksum.ts'
import { Codec } from '../../../protocol/compression/codec.ts'
import { BATCH_OVERHEAD, BatchField, BatchView, LOG_OVERHEAD } from '../../../protocol/records/batch.ts'
import { ControlType, parseControlKey } from '../../../protocol/records/control.ts'
import { readRecords } from '../../../protocol/records/record.ts'
import type { MemoryDisk } from '../../../src/testing/memory-disk.ts'

/** A log is named like its directory. */
export const METADATA_LOG = '__cluster_metadata-0'
export const DATA_DIR = '/data'

const SEGMENT = /^\/(?:data|more)\/([^/]+-\d+)\/\d{20}\.log(\.swap|\.salvaged)?$/
const SNAPSHOT = /\/(\d{20})-\d{10}\.checkpoint$/

/** Returns the log that a node reads this file as a segment of; undefined for any other file. */
export const logOfSegment = (path: string): string | undefined => SEGMENT.exec(path)?.[1]

export interface StoredRecord {
  readonly offset: number
  readonly timestamp: number
  readonly key: string | undefined
  readonly value: string | undefined
  /** Equal for all intact copies. It includes the offset and the leader epoch, which no checksum covers. */
  readonly id: string
  /** The producer, if the record is part of a transaction. */
  readonly transaction: number | undefined
  readonly control: number | undefined
}

export const recordsOf = (batch: BatchView): StoredRecord[] =>
  Array.from(readRecords(batch), (record) => {
    const [key, value] = [record.key?.toString('latin1'), record.value?.toString('latin1')]
    return {
      offset: record.offset,
      timestamp: record.timestamp,
      key,
      value,
      id: `${record.offset} ${batch.partitionLeaderEpoch} ${key} ${value}`,
      transaction: batch.isTransactional ? batch.producerId : undefined,
      control: batch.isControl ? parseControlKey(record.key) : undefined,
    }
  })

/** Tries every position for a batch with a valid checksum. Shares no code with the broker's search for damage. */
export function* intactBatches(bytes: Buffer): Generator<BatchView> {
  for (let at = 0; at + BATCH_OVERHEAD <= bytes.length; at++) {
    if (bytes[at + BatchField.MAGIC] !== 2) continue
    const size = LOG_OVERHEAD + bytes.readInt32BE(at + BatchField.LENGTH)
    if (size < BATCH_OVERHEAD || at + size > bytes.length) continue
    const batch = new BatchView(bytes, at, size)
    if (!batch.verifyCrc()) continue
    yield batch
    at += size - 1
  }
}

/** Changes the last value of each uncompressed batch, and gives the batch the checksum for that. */
export function withOtherValues(bytes: Buffer): Buffer {
  for (const { start, end, isControl, codec } of [...intactBatches(bytes)]) {
    if (isControl || codec !== Codec.NONE) continue
    bytes[end - 2]! ^= 0x40
    bytes.writeUInt32BE(crc32c(bytes.subarray(start + BatchField.ATTRIBUTES, end)) >>> 0, start + BatchField.CRC)
  }
  return bytes
}

export const recordsIn = (bytes: Buffer): StoredRecord[] => [...intactBatches(bytes)].flatMap(recordsOf)

function isWholeSnapshot(bytes: Buffer): boolean {
  const size = [...intactBatches(bytes)].reduce((sum, { sizeInBytes }) => sum + sizeInBytes, 0)
  return size === bytes.length && recordsIn(bytes).at(-1)?.control === ControlType.SNAPSHOT_FOOTER
}

export type Holds = (record: StoredRecord) => boolean

/** Finds out from the bytes alone which records a disk has intact. */
export class Census {
  /** The ids of the records in a file, by its content. */
  readonly #scanned = new Map<string, string[]>()

  /** Looks at the files that a node uses for the log. A whole metadata snapshot stands for all records below it. */
  inLog(disk: MemoryDisk, log: string): Holds {
    const paths = disk.paths().filter((path) => path.startsWith(`${DATA_DIR}/${log}/`))
    return this.#inFiles(
      disk,
      paths.filter((path) => SEGMENT.test(path) || SNAPSHOT.test(path)),
    )
  }

  /** Leaves out the records behind a closed segment that has lost its end before its first sync. A start ends the log there. */
  beforeTornRoll(disk: MemoryDisk, log: string): Holds {
    const holds = this.inLog(disk, log)
    const paths = disk.paths().filter((path) => logOfSegment(path) === log && path.endsWith('.log'))
    const bases = paths.sort().map((path) => Number(path.slice(-24, -4)))
    const isTorn = (path: string, index: number) =>
      disk.exists(`${DATA_DIR}/${log}/unsynced-segment-${bases[index]}`) &&
      ([...intactBatches(disk.peek(path))].at(-1)?.nextOffset ?? 0) < bases[index + 1]!
    const torn = paths.findIndex(isTorn)
    return torn < 0 ? holds : (record) => record.offset < bases[torn + 1]! && holds(record)
  }

  /** Also looks at the files of the log that were set aside. */
  anywhere(disk: MemoryDisk, log: string): Holds {
    const paths = disk.paths().filter((path) => path.includes(log) && !path.includes('-delete/'))
    return this.#inFiles(
      disk,
      paths.filter((path) => /\.log(\.swap|\.salvaged)?$/.test(path) || SNAPSHOT.test(path)),
    )
  }

  #inFiles(disk: MemoryDisk, paths: readonly string[]): Holds {
    const ids = new Set<string>()
    let snapshotEnd = 0
    for (const path of paths) {
      const bytes = disk.peek(path)
      const end = SNAPSHOT.exec(path)?.[1]
      if (end === undefined) for (const id of this.#idsIn(bytes)) ids.add(id)
      else if (Number(end) > snapshotEnd && isWholeSnapshot(bytes)) snapshotEnd = Number(end)
    }
    return ({ offset, id }) => offset < snapshotEnd || ids.has(id)
  }

  #idsIn(bytes: Buffer): string[] {
    const content = bytes.toString('latin1')
    if (!this.#scanned.has(content))
      this.#scanned.set(
        content,
        recordsIn(bytes).map(({ id }) => id),
      )
    return this.#scanned.get(content)!
  }
}
