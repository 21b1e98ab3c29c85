import { decodeTxnIndexChecksums, encodeTxnIndexChecksums } from '../../../protocol/checkpoint/txn-index-checksums.ts'
import { DecodeError } from '../../../protocol/errors.ts'
import { type Disk, isDiskFull } from '../../base/disk.ts'
import { fileIn } from '../../base/file-in.ts'
import { replaceFileAsync } from '../../base/replace-file.ts'
import { readOrDamage } from '../damage/bad-blocks.ts'
import { TXN_CHECKSUM_FILE } from '../file-names.ts'
import type { LogState } from '../log-state.ts'
import type { Segment } from '../segment.ts'

const NONE: ReadonlyMap<number, number> = new Map()

/**
 * Keeps a checksum of each transaction index of a log, since Apache Kafka's format has none. A wrong entry would make
 * consumers and compaction drop committed records. Only a start reads these indexes, so only a start compares them.
 */
export class TxnIndexChecksums {
  /** Undefined if the file is damaged. No index is trusted then. */
  #saved: ReadonlyMap<number, number> | undefined = NONE

  load(disk: Disk, dir: string): void {
    try {
      this.#saved = decodeTxnIndexChecksums(readOrDamage(disk, fileIn(dir, TXN_CHECKSUM_FILE)).toString())
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error
      this.#saved = undefined
    }
  }

  /** An index that is not listed passes, as those of Apache Kafka and of earlier releases do. */
  agrees({ baseOffset, txnIndex }: Segment): boolean {
    if (this.#saved === undefined) return txnIndex.checksum === undefined
    return (this.#saved.get(baseOffset) ?? txnIndex.checksum) === txnIndex.checksum
  }

  /** Returns true if the file was replaced, in which case the caller must sync the directory. */
  async save(log: LogState): Promise<boolean> {
    const checksums = new Map<number, number>()
    for (const { baseOffset, txnIndex } of log.segments.all)
      if (txnIndex.checksum !== undefined) checksums.set(baseOffset, txnIndex.checksum)
    const text = encodeTxnIndexChecksums(checksums)
    if (this.#saved !== undefined && text === encodeTxnIndexChecksums(this.#saved)) return false
    try {
      await replaceFileAsync(
        log.environment.disk,
        () => fileIn(log.dir, TXN_CHECKSUM_FILE),
        text,
        () => !log.isClosed,
      )
    } catch (error) {
      // An outdated checksum only costs the next start a scan of its segment.
      if (isDiskFull(error)) return false
      throw error
    }
    this.#saved = checksums
    return true
  }
}
