import type { GapList } from '../../../../protocol/checkpoint/segment-gaps.ts'
import type { Offsets } from '../../../../protocol/offsets.ts'
import { SIDE_FILES } from '../../file-names.ts'
import { type LogHome, SideFile } from '../../files/side-file.ts'

/** The offsets from the log start offset to the local log start offset. */
export type RemoteRange = Offsets

/** Whatever lies below the first segment may be in the store. */
export const UNKNOWN_RANGE: RemoteRange = { start: 0, end: Number.POSITIVE_INFINITY }

/**
 * Keeps the offsets that only tiered storage holds. A start that damage has raised would delete records from the store,
 * so the range stands twice for the releases that know no checksum.
 */
export class RemoteRangeFile {
  readonly #home: LogHome
  readonly #file: SideFile<GapList>
  #isSaving = false

  constructor(home: LogHome) {
    this.#home = home
    this.#file = new SideFile(home, SIDE_FILES.remoteRange)
  }

  /** Returns undefined if there is no such file. */
  read(names: ReadonlySet<string>): RemoteRange | undefined {
    const [range, copy] = this.#file.read(names)?.gaps ?? []
    if (range !== undefined && range.start === copy?.start && range.end === copy.end) return range
    return this.#file.exists ? UNKNOWN_RANGE : undefined
  }

  write(range: RemoteRange | undefined): void {
    this.#file.saveNow(range && listOf(range))
    // A running `save` may have put the same range in place.
    if (this.#isSaving) this.#home.disk.syncDir(this.#home.dir)
  }

  has(range: RemoteRange): boolean {
    return this.#file.has(listOf(range))
  }

  /** Tries to store a range without blocking. `write` overtakes it. */
  async save(range: RemoteRange): Promise<void> {
    if (this.#isSaving) return
    this.#isSaving = true
    try {
      if (await this.#file.save(listOf(range))) await this.#home.disk.syncDirAsync(this.#home.dir)
    } finally {
      this.#isSaving = false
    }
  }
}

const listOf = (range: RemoteRange): GapList => ({ gaps: [range, range], isVerified: true })
