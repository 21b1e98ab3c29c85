import type { LogHome } from '../../files/side-file.ts'
import { replaceMark } from './replace-mark.ts'

const NAME = /^log-start-(\d{1,16})$/

export const isLogStartMark = (name: string): boolean => NAME.test(name)

/**
 * A second copy of a log start offset that hides stored records, in the name of an empty file. Unlike the checkpoint of
 * the log directory, it cannot be cut or garbled, and it stays with the records when their directory is renamed.
 */
export class LogStartMark {
  readonly #home: LogHome
  #names: readonly string[]

  /** `names` are the files of the log. A kill may have left two marks. */
  constructor(home: LogHome, names: Iterable<string>) {
    this.#home = home
    this.#names = [...names].filter(isLogStartMark)
  }

  get offset(): number {
    return Math.max(0, ...this.#names.map((name) => Number(NAME.exec(name)![1])))
  }

  /** 0 removes the mark. That must be durable, since a mark that is too high would hide new records. */
  set(offset: number): void {
    const before = this.offset
    this.#names = replaceMark(this.#home, this.#names, offset > 0 ? `log-start-${offset}` : undefined)
    if (offset >= before) return
    // A full disk has left the higher mark.
    if (this.offset > offset) this.#names = replaceMark(this.#home, this.#names, undefined)
    this.#home.disk.syncDir(this.#home.dir)
  }
}
