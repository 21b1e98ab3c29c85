const MAX_ENDS = 8

/** The last end offsets that clients have asked for, of each partition of one topic. Monitors ask all day. */
export class ToldEnds {
  /** Each partition has a ring of `MAX_ENDS` places in these two. */
  readonly #offsets: number[] = []
  readonly #clientIds: string[] = []
  /** The place in each ring that is written next. */
  readonly #next: number[] = []

  add(index: number, offset: number, clientId: string): void {
    const next = this.#next[index] ?? 0
    this.#offsets[index * MAX_ENDS + next] = offset
    this.#clientIds[index * MAX_ENDS + next] = clientId
    this.#next[index] = (next + 1) % MAX_ENDS
  }

  has(index: number, offset: number, clientId: string): boolean {
    for (let at = index * MAX_ENDS; at < (index + 1) * MAX_ENDS; at++)
      if (this.#offsets[at] === offset && this.#clientIds[at] === clientId) return true
    return false
  }
}
