import type { LogHome } from '../../files/side-file.ts'
import { OffsetMark } from './offset-mark.ts'

const NAME = /^log-start-\d{1,16}$/

export const isLogStartMark = (name: string): boolean => NAME.test(name)

/**
 * A second copy of a log start offset that hides stored records, in the name of an empty file. Unlike the checkpoint of
 * the log directory, it cannot be cut or garbled, and it stays with the records when their directory is renamed.
 */
export class LogStartMark extends OffsetMark {
  /** `names` are the files of the log. */
  constructor(home: LogHome, names: Iterable<string>) {
    super(home, [...names].filter(isLogStartMark))
  }

  /** 0 removes the mark. That must be durable, since a mark that is too high would hide new records. */
  set(offset: number): void {
    const before = this.offset
    this.replace(offset > 0 ? `log-start-${offset}` : undefined)
    if (offset >= before) return
    // A full disk has left the higher mark.
    if (this.offset > offset) this.replace(undefined)
    this.home.disk.syncDir(this.home.dir)
  }
}
