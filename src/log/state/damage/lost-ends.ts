import type { GapList } from '../../../../protocol/checkpoint/segment-gaps.ts'
import type { Offsets } from '../../../../protocol/offsets.ts'
import type { Logger } from '../../../base/logger.ts'
import { SIDE_FILES } from '../../file-names.ts'
import { type LogHome, SideFile } from '../../files/side-file.ts'

const MAX_LOSSES = 100

/**
 * Remembers in `loss-checkpoint` that a start has found the end of a log gone, since the checkpoints that show it are
 * soon lowered. The first line has the former offsets, and each further line a loss. An operator who has seen the
 * losses removes the file.
 */
export class LostEnds {
  readonly #home: LogHome
  readonly #logger: Logger
  readonly #file: SideFile<GapList>
  #former: Offsets | undefined
  /** The end of a damaged last batch that the start has cut off. No checkpoint says whether it was committed. */
  damagedEnd = 0
  #lost: readonly Offsets[] = []

  constructor(home: LogHome, logger: Logger) {
    this.#home = home
    this.#logger = logger
    this.#file = new SideFile(home, SIDE_FILES.losses)
  }

  get path(): string {
    return this.#file.path
  }

  load(names: ReadonlySet<string>): void {
    const list = this.#file.read(names)
    const [former, ...lost] = list?.isVerified ? list.gaps : []
    this.#former = former?.end ? former : undefined
    this.#lost = lost
  }

  /** The offsets that were committed and synced before a start that found fewer. The replica may still fetch them. */
  get former(): Offsets | undefined {
    return this.#former
  }

  /** The committed offsets that this replica lacked when it began to lead. New records get them again. */
  get lost(): readonly Offsets[] {
    if (this.#lost.length > 0 && this.#file.exists && !this.#home.disk.exists(this.path)) this.acknowledge()
    return this.#lost
  }

  expect(former: Offsets | undefined): void {
    this.#former = former
    this.#save()
  }

  /** Call it when the replica becomes the leader. Until then it could have fetched what it lacks. */
  noteLeading(logEndOffset: number): void {
    if (this.#former === undefined) return
    const [start, end] = [Math.max(this.#former.start, logEndOffset), this.#former.end]
    if (start < end) {
      this.#lost = [...this.lost, { start, end }].slice(-MAX_LOSSES)
      const fields = { dir: this.#home.dir, firstOffset: start, lastOffset: end - 1 }
      this.#logger.error('committed records are lost: this replica leads without them', fields, 'damage')
    }
    this.expect(undefined)
  }

  /** Forgets the losses within offsets that have appeared while the node was stopped, since their files are back. */
  noteReturned({ start, end }: Offsets): void {
    this.#lost = this.#lost.filter((lost) => lost.start < start || end < lost.end)
  }

  acknowledge(): void {
    this.#lost = []
    this.#save()
  }

  inherit(other: LostEnds): void {
    this.#lost = other.lost
    this.expect(other.former)
  }

  #save(): void {
    const gaps = [this.#former ?? { start: 0, end: 0 }, ...this.#lost]
    this.#file.saveNow(this.#former || this.#lost.length > 0 ? { gaps, isVerified: true } : undefined)
  }
}
