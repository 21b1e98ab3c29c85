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

/**
 * Parses an offset checkpoint file, and returns its entries. The file may list them in any order. Throws a DecodeError
 * if the text is malformed.
 */
export function decodeOffsetCheckpoint(text: string): OffsetCheckpointEntry[] {
  return decodeCheckpoint(text, 'offset checkpoint', 3).map(([topic, partition, offset]) => ({
    topic: topic!,
    partition: parseInt32(partition, 'offset checkpoint: partition'),
    offset: parseInt53(offset, 'offset checkpoint: offset'),
  }))
}
