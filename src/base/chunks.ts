import type { ExternalBytes } from '../../protocol/wire/writer.ts'
import { assert } from './assert.ts'
import type { DiskFile } from './disk.ts'

/**
 * A range of a file, to be sent as part of a response. The bytes are not read until the socket sends them, and do not
 * change until `release` is called.
 */
export interface FileRange extends ExternalBytes {
  /** The file, which stays open until `release`, even if it is renamed or deleted. */
  readonly file: DiskFile
  readonly position: number
  /**
   * Call this if a read error occurs while this range is being sent. Later fetches then read the file into buffers
   * instead of using sendfile(2).
   */
  onUnreadable(): void
  /** Reads the offset after the last whole batch from the file. Returns undefined if that fails. */
  nextOffset(): number | undefined
  /** Signals that this range no longer needs the file to stay open. Further calls have no effect. */
  release(): void
}

/** A piece of a response: bytes in memory, or a range of a file. */
export type Chunk = Uint8Array | FileRange

/**
 * Asks a connection whether it accepts this many bytes of records as a `FileRange`, which is sent straight from the
 * segment file with sendfile(2). If not, the records must be read into buffers.
 */
export type AcceptsRange = (bytes: number) => boolean

export const isFileRange = (chunk: Chunk): chunk is FileRange => !ArrayBuffer.isView(chunk)

export const areInMemory = (chunks: readonly Chunk[]): chunks is readonly Uint8Array[] => !chunks.some(isFileRange)

/** Returns the chunks as buffers, and fails an assertion if any chunk is a file range. */
export function buffersOf<Bytes extends Uint8Array>(chunks: readonly (Bytes | FileRange)[]): readonly Bytes[] {
  assert(!chunks.some(isFileRange), 'expected buffers, but got a range of a file')
  return chunks as readonly Bytes[]
}

/** Returns the total number of bytes of the chunks. */
export function bytesOf(chunks: readonly Chunk[]): number {
  let bytes = 0
  for (const chunk of chunks) bytes += chunk.length
  return bytes
}
