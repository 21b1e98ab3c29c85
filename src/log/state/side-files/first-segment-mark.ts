import { fileIn } from '../../../base/file-in.ts'
import type { LogHome } from '../../files/side-file.ts'
import { OffsetMark } from './offset-mark.ts'

const NAME = /^first-segment-\d{1,16}(-tiered)?$/

export const isFirstSegmentMark = (name: string): boolean => NAME.test(name)

/**
 * Notes the base offset of a log's first segment in the name of an empty file, unless it is 0. That tells lost oldest
 * segments from retention. A name needs no sync, since a journal keeps it in order with the removal of the segments.
 */
export class FirstSegmentMark extends OffsetMark {
  /** `names` are the files of the log. */
  constructor(home: LogHome, names: Iterable<string>) {
    super(home, [...names].filter(isFirstSegmentMark))
  }

  /** When the mark was set. */
  get modifiedMs(): number {
    const { disk, dir } = this.home
    return Math.max(0, ...this.names.map((name) => disk.stat(fileIn(dir, name))?.modifiedMs ?? 0))
  }

  /** True if earlier records may be in tiered storage. A log that forgot that would have them deleted. */
  get isTiered(): boolean {
    return this.names.some((name) => name.endsWith('-tiered'))
  }

  /** Call it before the segment at `offset` becomes the first one. On a full disk, call it again when there is room. */
  set(offset: number, isTiered: boolean): void {
    const name = offset > 0 ? `first-segment-${offset}${isTiered ? '-tiered' : ''}` : undefined
    this.replace(name)
  }

  /** Sets the mark at a start. A raised mark must be durable before the checkpoints say that this program keeps it. */
  renew(offset: number, hasRemoteRange: boolean): void {
    const before = this.offset
    this.set(offset, this.isTiered || hasRemoteRange)
    if (this.offset > before) this.home.disk.syncDir(this.home.dir)
  }
}
