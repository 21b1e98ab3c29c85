import { dirname } from 'node:path/posix'
import { SIDE_FILES } from '../../../src/log/file-names.ts'
import type { MemoryDisk } from '../../../src/testing/memory-disk.ts'
import type { SimNode } from '../sim-node.ts'
import type { ReferenceLog } from './reference-log.ts'
import { logOfSegment, METADATA_LOG, recordsIn } from './stored-records.ts'

/** Keeps two faults apart that no node can tell from a healthy log: batches that return, and damage to their list. */
export class ReturnedBatches {
  readonly #logs: ReadonlyMap<string, ReferenceLog>
  readonly #damagedLists = new Set<string>()
  readonly #returned = new Map<string, string[]>()

  constructor(logs: ReadonlyMap<string, ReferenceLog>) {
    this.#logs = logs
  }

  /** Returns whether a file may be damaged, and notes that it is. `isEarlier` says that former content comes back. */
  admits({ host }: SimNode, path: string, after: MemoryDisk, isEarlier: boolean): boolean {
    const dir = `${host}:${dirname(path)}`
    const returned = this.#returned.get(dir) ?? []
    if (path.endsWith(SIDE_FILES.truncations.name)) {
      if (returned.some((segment) => this.#hasReplaced(after, segment))) return false
      this.#damagedLists.add(dir)
    } else if (isEarlier && this.#hasReplaced(after, path)) {
      if (this.#damagedLists.has(dir)) return false
      this.#returned.set(dir, [...returned, path])
    }
    return true
  }

  #hasReplaced(disk: MemoryDisk, path: string): boolean {
    const log = this.#logs.get(logOfSegment(path) ?? '')
    if (log === undefined || log.name === METADATA_LOG || !disk.exists(path)) return false
    return recordsIn(disk.peek(path)).some(({ offset, id }) => (log.at(offset)?.id ?? id) !== id)
  }
}
