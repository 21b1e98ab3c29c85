import path from 'node:path'
import type { ControlRecord } from '../../protocol/control/index.ts'
import { ErrorCode, ProtocolError } from '../../protocol/errors.ts'
import type { MetadataRecord } from '../../protocol/metadata/index.ts'
import { batches } from '../../protocol/records/batch.ts'
import { ControlType } from '../../protocol/records/control.ts'
import type { Disk } from '../base/disk.ts'
import type { Random } from '../base/random.ts'
import type { SnapshotId, VoterSet } from '../raft/types.ts'
import { votersRecords } from '../raft/voters.ts'
import { decodeBatches, decodeControls, encodeControls, encodeRecords, type MetadataBatch } from './batches.ts'

const NAME = /^(\d{20})-(\d{10})\.checkpoint$/
/** Matches the file name of a snapshot that was being written or deleted when the process ended. */
const LEFTOVER = /^\d{20}-\d{10}.*\.checkpoint\.(part|deleted)$/

const stemOf = ({ offset, epoch }: SnapshotId): string =>
  `${String(offset).padStart(20, '0')}-${String(epoch).padStart(10, '0')}`

/**
 * Returns the file name of a snapshot. The name consists of the snapshot's end offset (exclusive) and the epoch of its
 * last record.
 */
export const snapshotName = (id: SnapshotId): string => `${stemOf(id)}.checkpoint`

/** Returns the file name of an incomplete snapshot. The random part keeps two downloads of the same snapshot apart. */
export const partialName = (id: SnapshotId, random: Random): string =>
  `${stemOf(id)}-${random.below(2 ** 31)}.checkpoint.part`

/** Parses the file name of a snapshot. Returns undefined if the file is not a snapshot. */
export function snapshotIdOf(name: string): SnapshotId | undefined {
  const [, offset, epoch] = NAME.exec(name) ?? []
  return offset === undefined ? undefined : { offset: Number(offset), epoch: Number(epoch) }
}

/** Returns the snapshots in a directory, oldest first. Removes incomplete ones. */
export function listSnapshots(disk: Disk, dir: string): SnapshotId[] {
  const ids: SnapshotId[] = []
  for (const { name } of disk.exists(dir) ? disk.list(dir) : []) {
    const id = snapshotIdOf(name)
    if (id) ids.push(id)
    else if (LEFTOVER.test(name)) disk.remove(path.join(dir, name))
  }
  return ids.sort((one, other) => one.offset - other.offset || one.epoch - other.epoch)
}

/**
 * Decodes a snapshot. A node that loaded only a part of one would treat the other metadata as deleted.
 *
 * @throws ProtocolError CORRUPT_MESSAGE if a checksum is wrong, or if the header or the footer is missing
 * @throws DecodeError if this release cannot read a record
 */
export function* decodeSnapshot(bytes: Buffer): Generator<MetadataBatch, void, undefined> {
  ensureWhole(bytes)
  yield* decodeBatches(bytes)
}

/** Throws a ProtocolError CORRUPT_MESSAGE unless the bytes are a complete snapshot. */
export function ensureWhole(bytes: Buffer): void {
  for (const batch of batches(bytes)) {
    if (batch.magic !== 2 || !batch.verifyCrc())
      throw new ProtocolError(ErrorCode.CORRUPT_MESSAGE, `wrong checksum in the batch at byte ${batch.start}`)
  }
  const controls = [...decodeControls(bytes)].flatMap(({ records }) => records)
  if (controls[0]?.type !== ControlType.SNAPSHOT_HEADER || controls.at(-1)?.type !== ControlType.SNAPSHOT_FOOTER)
    throw new ProtocolError(ErrorCode.CORRUPT_MESSAGE, 'a snapshot without header or footer')
}

/** Returns the metadata records of the batches, without the control records. */
export const recordsOf = (decoded: Iterable<MetadataBatch>): MetadataRecord[] =>
  [...decoded].flatMap((batch) => (batch.control ? [] : batch.records))

/** Limit for the number of records in a batch of a snapshot. */
const BATCH_RECORDS = 10_000

export interface SnapshotContent {
  readonly records: Iterable<MetadataRecord>
  /**
   * The voters to store in the snapshot. Undefined under kraft.version 0, where the voters come from the configuration.
   */
  readonly voters: VoterSet | undefined
  /** Time of the last record in the snapshot, in ms. */
  readonly lastTimestamp: number
  /** The current time, in ms. */
  readonly nowMs: number
  /** The leader epoch of the batches. It is 0 for a snapshot that is written when a directory is formatted. */
  readonly epoch: number
}

/** Encodes a snapshot: header, records, footer. bootstrap.checkpoint has the same format. */
export const encodeSnapshot = (content: SnapshotContent): Buffer => Buffer.concat([...snapshotBatches(content)])

/** Encodes a snapshot batch by batch, for large metadata images. */
export function* snapshotBatches(content: SnapshotContent): Generator<Buffer, void, undefined> {
  const { voters, nowMs: timestamp, epoch: leaderEpoch } = content
  const header = { version: 0, lastContainedLogTimestamp: content.lastTimestamp }
  const head: ControlRecord[] = [{ type: ControlType.SNAPSHOT_HEADER, value: header }]
  if (voters) head.push(...votersRecords(voters))
  yield encodeControls(head, { baseOffset: 0, leaderEpoch, timestamp })
  let baseOffset = head.length
  for (const records of chunks(content.records)) {
    yield encodeRecords(records, { baseOffset, leaderEpoch, timestamp })
    baseOffset += records.length
  }
  const footer: ControlRecord[] = [{ type: ControlType.SNAPSHOT_FOOTER, value: { version: 0 } }]
  yield encodeControls(footer, { baseOffset, leaderEpoch, timestamp })
}

function* chunks(records: Iterable<MetadataRecord>): Generator<MetadataRecord[], void, undefined> {
  let chunk: MetadataRecord[] = []
  for (const record of records) {
    chunk.push(record)
    if (chunk.length === BATCH_RECORDS) {
      yield chunk
      chunk = []
    }
  }
  if (chunk.length > 0) yield chunk
}

/** Returns the time of a snapshot's last record, from the control records at its start. */
export const lastTimestampIn = ([header]: readonly ControlRecord[]): number =>
  header?.type === ControlType.SNAPSHOT_HEADER ? header.value.lastContainedLogTimestamp : 0
