const MAX_ENDS = 8

/** The last end offsets of one partition that clients have asked for. Monitors ask all day, so adding allocates nothing. */
export class ToldEnds {
  readonly #offsets = new Array<number>(MAX_ENDS).fill(-1)
  readonly #clientIds = new Array<string | undefined>(MAX_ENDS).fill(undefined)
  #next = 0

  add(offset: number, clientId: string): void {
    this.#offsets[this.#next] = offset
    this.#clientIds[this.#next] = clientId
    this.#next = (this.#next + 1) % MAX_ENDS
  }

  has(offset: number, clientId: string): boolean {
    return this.#offsets.some((told, at) => told === offset && this.#clientIds[at] === clientId)
  }
}
