import type { GapList, SegmentGap } from '../../../protocol/checkpoint/segment-gaps.ts'
import { SIDE_FILES } from '../file-names.ts'
import { type LogHome, SideFile } from '../side-file.ts'

/** The offsets from the log start offset to the local log start offset. */
export type RemoteRange = SegmentGap

/** Whatever lies below the first segment may be in the store. */
export const UNKNOWN_RANGE: RemoteRange = { from: 0, to: Number.POSITIVE_INFINITY }

/**
 * Keeps the offsets that only tiered storage holds. A start that damage has raised would delete records from the store,
 * so the range stands twice for the releases that know no checksum.
 */
export class RemoteRangeFile {
  readonly #file: SideFile<GapList>

  constructor(home: LogHome) {
    this.#file = new SideFile(home, SIDE_FILES.remoteRange)
  }

  /** Returns undefined if there is no such file. */
  read(names: ReadonlySet<string>): RemoteRange | undefined {
    const [range, copy] = this.#file.read(names)?.gaps ?? []
    if (range !== undefined && range.from === copy?.from && range.to === copy.to) return range
    return this.#file.exists ? UNKNOWN_RANGE : undefined
  }

  write(range: RemoteRange | undefined): void {
    this.#file.saveNow(range && { gaps: [range, range], isVerified: true })
  }
}
