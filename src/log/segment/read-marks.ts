const MAX_MARKS = 16

/**
 * Remembers where recent reads of a segment ended, so that a sequential reader can continue there. Each mark serves one
 * read. A reader that asks for the same offset again may have got damage, and finds no mark.
 */
export class ReadMarks {
  readonly #marks = new Map<number, { position: number; readers: number }>()

  add(offset: number, position: number): void {
    const readers = 1 + (this.#marks.get(offset)?.readers ?? 0)
    this.#marks.delete(offset)
    this.#marks.set(offset, { position, readers })
    if (this.#marks.size > MAX_MARKS) this.#marks.delete(this.#marks.keys().next().value!)
  }

  take(offset: number): number | undefined {
    const mark = this.#marks.get(offset)
    if (mark !== undefined && --mark.readers === 0) this.#marks.delete(offset)
    return mark?.position
  }

  clear(): void {
    this.#marks.clear()
  }
}
