import type { GapList } from '../../../../protocol/checkpoint/segment-gaps.ts'
import type { Offsets } from '../../../../protocol/offsets.ts'
import type { Disk } from '../../../base/disk.ts'
import { SIDE_FILES } from '../../file-names.ts'
import { type LogHome, peekSideFile, SideFile } from '../../files/side-file.ts'

/**
 * The file by which `odradek storage accept-loss` asks a running node to give up damaged offsets. The command needs no
 * address that way, and is the same for a node that runs and for one that has stopped.
 */
export class AcceptedLoss {
  readonly #home: LogHome
  readonly #file: SideFile<GapList>

  constructor(disk: Disk, dir: string) {
    this.#home = { disk, dir, isClosed: false }
    this.#file = new SideFile(this.#home, SIDE_FILES.accepted)
  }

  get exists(): boolean {
    return this.#home.disk.exists(this.#file.path)
  }

  get ranges(): readonly Offsets[] {
    const list = peekSideFile(this.#home.disk, this.#home.dir, SIDE_FILES.accepted)
    return list?.isVerified ? list.gaps : []
  }

  write(ranges: readonly Offsets[]): void {
    this.#file.saveNow({ gaps: ranges, isVerified: true })
  }

  remove(): void {
    this.#home.disk.remove(this.#file.path)
  }
}
