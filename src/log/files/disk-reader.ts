import { ProtocolError } from '../../../protocol/errors.ts'
import { BATCH_OVERHEAD, BatchView, claimedBatchSize, HEADER_UP_TO_MAGIC } from '../../../protocol/records/batch.ts'
import type { DiskFile } from '../../base/disk.ts'
import { maybePoison, poisoning } from '../../base/poison.ts'
import { MIN_SLAB_BYTES, release, SlabPool } from '../../base/slabs.ts'
import type { OpenFiles } from './open-files.ts'

/** A request for up to `length` bytes from `position`; the answer is shorter only at the end of the file. */
export interface ReadStep {
  position: number
  length: number
  /** Returns a buffer of that length which the reading reuses. The runner may read into another. */
  into?(): Buffer
}

export const bufferFor = (step: ReadStep): Buffer => step.into?.() ?? Buffer.allocUnsafeSlow(step.length)

/**
 * A file-reading routine that can run either synchronously (`runSync`) or asynchronously (`runAsync`). It yields each
 * byte range that it needs, and gets the bytes back. The broker reads synchronously at startup, and asynchronously
 * afterwards to keep the event loop free.
 */
export type Reading<T> = Generator<ReadStep, T, Buffer>

export function runSync<T>(file: DiskFile, reading: Reading<T>): T {
  let step = reading.next()
  while (!step.done) {
    const into = bufferFor(step.value)
    const length = file.read(step.value.position, into)
    step = reading.next(into.subarray(0, length))
  }
  return step.value
}

/** Enough to find a batch from an entry of the offset index. */
const BRIEF_READS = 16

/** Gives a search up, with undefined, if it is too long to run synchronously, as in a segment that has lost its index. */
export function* briefly<T>(reading: Reading<T>, maxReads = BRIEF_READS): Reading<T | undefined> {
  let step = reading.next()
  for (let count = 0; !step.done && count < maxReads; count++) step = reading.next(yield step.value)
  return step.done ? step.value : undefined
}

export async function runAsync<T, Step extends ReadStep>(
  reading: Generator<Step, T, Buffer>,
  read: (step: Step, into: Buffer) => Promise<number>,
): Promise<T> {
  let step = reading.next()
  while (!step.done) {
    const into = bufferFor(step.value)
    step = reading.next(into.subarray(0, await read(step.value, into)))
  }
  return step.value
}

/**
 * Performs the file reads that the generator `reading` asks for. The generator yields a byte range, and is resumed with
 * a buffer that holds those bytes. The buffers are borrowed from a pool until this function finishes. To keep a buffer
 * longer, call `hold` (base/slabs.ts).
 * @param readAhead returns a range's bytes if they have been prefetched, so that the file need not be read
 */
export async function runLending<T>(
  file: DiskFile,
  reading: Reading<T>,
  slabs: SlabPool,
  readAhead?: (step: ReadStep) => Promise<Buffer | undefined> | undefined,
): Promise<T> {
  const taken: Buffer[] = []
  let step = reading.next()
  while (!step.done) {
    const ahead = readAhead?.(step.value)
    let bytes = ahead && (await ahead)
    if (bytes === undefined) {
      const into = slabs.take(step.value.length)
      bytes = into.subarray(0, await file.readAsync(step.value.position, into))
    }
    taken.push(bytes)
    step = reading.next(bytes)
  }
  // Return the buffers to the pool only on success. After a failure a read may still be writing into its buffer, so the
  // buffers are left to the garbage collector.
  taken.forEach(release)
  return step.value
}

/**
 * A generator that reads from several files but leaves the I/O to its caller. The generator yields a file path and a
 * byte range, and the caller passes those bytes back.
 */
export type FilesReading<T> = Generator<ReadStep & { readonly path: string }, T, Buffer>

export function* inFile<T>(path: string, reading: Reading<T>): FilesReading<T> {
  let step = reading.next()
  while (!step.done) step = reading.next(yield { ...step.value, path })
  return step.value
}

export const runFilesAsync = <T>(files: OpenFiles, reading: FilesReading<T>): Promise<T> =>
  runAsync(reading, ({ path, position }, into) => files.useAsync(path, (file) => file.readAsync(position, into)))

/** Bytes per read when only batch headers are needed. */
const SCAN_WINDOW_BYTES = 16 * 1024

/**
 * A batch and its position in a file. The buffer behind `batch` holds the batch header, but may not hold the records.
 */
export interface LocatedBatch {
  batch: BatchView
  position: number
}

/**
 * Finds the first batch in [position, end) for which `matches` returns true. Only the batch headers are read. Returns
 * undefined if the search reaches `end` or runs into an invalid batch. `matches` must not keep a batch.
 */
export function* findBatch(
  position: number,
  end: number,
  matches: (batch: BatchView, position: number) => boolean,
): Reading<LocatedBatch | undefined> {
  let window: Buffer = Buffer.alloc(0)
  let windowAt = position
  let reused: Buffer | undefined
  for (let at = position; at + HEADER_UP_TO_MAGIC <= end;) {
    if (at - windowAt + Math.min(BATCH_OVERHEAD, end - at) > window.length) {
      const length = Math.min(SCAN_WINDOW_BYTES, end - at)
      const into = () => {
        reused ??= Buffer.allocUnsafeSlow(length)
        return reused.subarray(0, length)
      }
      window = yield { position: at, length, into }
      windowAt = at
    }
    const batch = headerAt(window, at - windowAt)
    if (batch === undefined || at + batch.sizeInBytes > end) return undefined
    if (matches(batch, at)) return { batch, position: at }
    at += batch.sizeInBytes
    if (poisoning.isOn && window.buffer === reused?.buffer) maybePoison(window.subarray(batch.start, at - windowAt))
  }
  return undefined
}

/** Returns the batch at position `at`, provided that its whole header is in the buffer and looks valid. */
export function headerAt(buffer: Buffer, at: number): BatchView | undefined {
  const size = claimedSize(buffer, at)
  if (size === undefined || buffer.length - at < Math.min(size, BATCH_OVERHEAD)) return undefined
  return new BatchView(buffer, at, size)
}

/** Returns the size stated in the header of the batch at position `at`, or undefined if no batch begins there. */
function claimedSize(buffer: Buffer, at: number): number | undefined {
  if (buffer.length - at < HEADER_UP_TO_MAGIC) return undefined
  try {
    return claimedBatchSize(buffer, at)
  } catch (error) {
    if (error instanceof ProtocolError) return undefined
    throw error
  }
}

/** Bytes per read when whole batches are read in sequence. */
const BATCH_WINDOW_BYTES = 1024 * 1024

/**
 * Calls `visit` with each whole batch between the file positions `position` and `end`. Several batches may share one
 * buffer. The iteration stops early at bytes that are not a batch, or when `visit` returns false. The buffers
 * come from `slabs` and are reused, so `visit` must `hold` the bytes of a batch that it keeps.
 *
 * @returns the position after the last batch for which `visit` returned true, or `position` if there is no such batch
 */
export function* eachBatch(
  position: number,
  end: number,
  visit: (batch: BatchView, position: number) => boolean,
  {
    windowBytes = BATCH_WINDOW_BYTES,
    slabs = new SlabPool(),
  }: { windowBytes?: number; slabs?: SlabPool | undefined } = {},
): Reading<number> {
  let taken: Buffer | undefined
  const step = (from: number, length: number): ReadStep => ({
    position: from,
    length,
    into() {
      if (taken) release(taken)
      // Only a slab is poisoned, and the files of tests are small.
      taken = poisoning.isOn ? slabs.take(Math.max(length, MIN_SLAB_BYTES)).subarray(0, length) : slabs.take(length)
      return taken
    },
  })
  let window: Buffer = Buffer.alloc(0)
  let windowAt = position
  let at = position
  while (at + HEADER_UP_TO_MAGIC <= end) {
    if (at - windowAt + HEADER_UP_TO_MAGIC > window.length) {
      window = yield step(at, Math.min(windowBytes, end - at))
      windowAt = at
      if (window.length < HEADER_UP_TO_MAGIC) break
    }
    const size = claimedSize(window, at - windowAt)
    if (size === undefined || size > end - at) break
    if (at - windowAt + size > window.length) {
      window = yield step(at, Math.min(Math.max(size, windowBytes), end - at))
      windowAt = at
      if (window.length < size) break
    }
    if (!visit(new BatchView(window, at - windowAt, size), at)) break
    at += size
  }
  // A reading that is given up keeps its buffer, into which a read may still be writing.
  if (taken) release(taken)
  return at
}
