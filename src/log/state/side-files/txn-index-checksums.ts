import { SIDE_FILES } from '../../file-names.ts'
import { type LogHome, SideFile } from '../../files/side-file.ts'
import type { Segment } from '../../segment/segment.ts'

/**
 * Keeps a checksum of each transaction index of a log, since Apache Kafka's format has none. A wrong entry would make
 * consumers and compaction drop committed records. A start compares them; `TxnIndex` verifies later reads.
 */
export class TxnIndexChecksums {
  readonly #file: SideFile<ReadonlyMap<number, number>>
  readonly #loaded: ReadonlyMap<number, number> | undefined

  constructor(home: LogHome, names: ReadonlySet<string>) {
    this.#file = new SideFile(home, SIDE_FILES.txnChecksums)
    this.#loaded = this.#file.read(names)
  }

  /** An index that is not listed passes, as those of Apache Kafka do. With a damaged list, none is trusted. */
  agrees({ baseOffset, txnIndex }: Segment): boolean {
    if (this.#file.problem !== undefined) return txnIndex.checksum === undefined
    return (this.#loaded?.get(baseOffset) ?? txnIndex.checksum) === txnIndex.checksum
  }

  /** Returns true if the file has changed, in which case the caller must sync the directory. */
  save(segments: readonly Segment[]): Promise<boolean> {
    const checksums = new Map<number, number>()
    for (const { baseOffset, txnIndex } of segments)
      if (txnIndex.checksum !== undefined) checksums.set(baseOffset, txnIndex.checksum)
    return this.#file.save(checksums.size > 0 ? checksums : undefined)
  }
}
