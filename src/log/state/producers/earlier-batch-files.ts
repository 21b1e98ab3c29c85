import {
  decodeEarlierBatches,
  type EarlierBatches,
  maxEarlierBatchesBytes,
} from '../../../../protocol/checkpoint/earlier-batches.ts'
import { snapshotCrc } from '../../../../protocol/checkpoint/producer-snapshot.ts'
import { DecodeError } from '../../../../protocol/errors.ts'
import type { Steps } from '../../../../protocol/steps.ts'
import { isDiskFull, isUnreadable, syncFile } from '../../../base/disk.ts'
import type { Logger } from '../../../base/logger.ts'
import { readLimited } from '../../../base/read-limited.ts'
import { writeInPlace } from '../../../base/replace-file.ts'
import { BATCHES_SUFFIX, offsetsOfFiles, segmentFile } from '../../file-names.ts'
import type { LogHome } from '../../files/side-file.ts'
import { writeInSteps } from './snapshot-io.ts'

/**
 * Manages the `.batches` files of a log. A producer snapshot has only each producer's last batch, but this broker may
 * have stored five that it has not answered. The file of the same offset has the other four, so that their retries are
 * recognized (ADR 43). The snapshot is valid without it.
 */
export class EarlierBatchFiles {
  readonly #home: LogHome
  #offsets = new Set<number>()

  constructor(home: LogHome) {
    this.#home = home
  }

  /** Finds the files among `names`, and removes those whose snapshot is gone. */
  load(names: readonly string[], hasSnapshot: (offset: number) => boolean): void {
    this.#offsets = new Set(offsetsOfFiles(names, BATCHES_SUFFIX))
    for (const offset of this.#offsets) if (!hasSnapshot(offset)) this.remove(offset)
  }

  #path(offset: number): string {
    return segmentFile(this.#home.dir, offset, BATCHES_SUFFIX)
  }

  /** Returns undefined if `snapshot` has no intact file. */
  read(offset: number, snapshot: Buffer, logger: Logger): EarlierBatches['byProducer'] | undefined {
    if (!this.#offsets.has(offset)) return undefined
    const file = this.#path(offset)
    try {
      const stored = decodeEarlierBatches(readLimited(this.#home.disk, file, maxEarlierBatchesBytes(snapshot.length)))
      if (stored.snapshotCrc === snapshotCrc(snapshot)) return stored.byProducer
    } catch (error) {
      if (!(error instanceof DecodeError || isUnreadable(error))) throw error
      logger.warn("removing an unreadable list of the producers' earlier batches", { file, reason: error.message })
    }
    this.remove(offset)
    return undefined
  }

  /** Replaces the file without syncing it. Without `bytes`, or on a full disk, no file is left. */
  write(offset: number, bytes: Buffer | undefined): void {
    try {
      if (this.#begins(offset, bytes)) writeInPlace(this.#home.disk, this.#path(offset), bytes)
    } catch (error) {
      this.#failed(offset, error)
    }
  }

  *writeInSteps(offset: number, bytes: Buffer | undefined): Steps<void> {
    try {
      if (this.#begins(offset, bytes)) yield* writeInSteps(this.#home.disk, () => this.#path(offset), bytes)
    } catch (error) {
      this.#failed(offset, error)
    }
  }

  #begins(offset: number, bytes: Buffer | undefined): bytes is Buffer {
    if (bytes === undefined) this.remove(offset)
    else this.#offsets.add(offset)
    return bytes !== undefined
  }

  #failed(offset: number, error: unknown): void {
    if (!isDiskFull(error)) throw error
    this.remove(offset)
  }

  async sync(offset: number): Promise<void> {
    if (this.#offsets.has(offset) && this.#home.disk.exists(this.#path(offset)))
      await syncFile(this.#home.disk, this.#path(offset))
  }

  /** Returns whether there was a file. */
  remove(offset: number): boolean {
    if (!this.#offsets.has(offset)) return false
    this.#home.disk.remove(this.#path(offset))
    return this.#offsets.delete(offset)
  }
}
