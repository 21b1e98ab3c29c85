import { crc32c } from '../checksum.ts'
import { DecodeError } from '../errors.ts'
import { decodeCheckpoint, encodeCheckpoint } from './checkpoint-lines.ts'
import { parseInt32, parseInt53 } from './numbers.ts'

export interface OffsetCheckpointEntry {
  topic: string
  partition: number
  offset: number
}

/**
 * Returns the text of an offset checkpoint file. Four files have this format: recovery-point-offset-checkpoint,
 * log-start-offset-checkpoint, replication-offset-checkpoint and cleaner-offset-checkpoint.
 */
export function encodeOffsetCheckpoint(entries: Iterable<OffsetCheckpointEntry>): string {
  return encodeCheckpoint(Array.from(entries, ({ topic, partition, offset }) => `${topic} ${partition} ${offset}`))
}

/** No topic name has these characters. */
const CHECKSUM_PREFIX = '#crc32c='

/** One flipped bit cannot hide both characters, so damage does not make a file pass for that of another program. */
export const hasChecksum = (text: string): boolean => /[#=]/.test(text)

const checksumOf = (entries: readonly OffsetCheckpointEntry[]): string =>
  CHECKSUM_PREFIX +
  crc32c(Buffer.from(encodeOffsetCheckpoint(entries)))
    .toString(16)
    .padStart(8, '0')

/**
 * Adds an entry with the checksum of the others. Apache Kafka takes it for a partition that it does not have, and drops
 * it when it rewrites the file.
 */
export function withChecksum(entries: readonly OffsetCheckpointEntry[]): readonly OffsetCheckpointEntry[] {
  return entries.length === 0 ? entries : [...entries, { topic: checksumOf(entries), partition: 0, offset: 0 }]
}

/**
 * Parses an offset checkpoint file, and returns its entries. The file may list them in any order. Throws a DecodeError
 * if the text is malformed, or has a checksum that does not match.
 */
export function decodeOffsetCheckpoint(text: string): OffsetCheckpointEntry[] {
  const entries = decodeCheckpoint(text, 'offset checkpoint', 3).map(([topic, partition, offset]) => ({
    topic: topic!,
    partition: parseInt32(partition, 'offset checkpoint: partition'),
    offset: parseInt53(offset, 'offset checkpoint: offset'),
  }))
  if (hasChecksum(text) && entries.pop()?.topic !== checksumOf(entries))
    throw new DecodeError('offset checkpoint: wrong checksum')
  return entries
}
