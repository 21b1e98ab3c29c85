const KEPT_CHARACTERS = 8_000_000

/** What a command has printed, in bounded memory. */
export class CommandOutput {
  readonly #onFirstCut: (kept: number) => void
  #text = ''
  #testStart = 0
  #isCut = false

  constructor(onFirstCut: (kept: number) => void) {
    this.#onFirstCut = onFirstCut
  }

  get all(): string {
    return this.#text
  }

  get ofTest(): string {
    return this.#text.slice(this.#testStart)
  }

  beginTest(): void {
    this.#testStart = this.#text.length
  }

  add(text: string): void {
    this.#text += text
    // Each cut copies the whole text.
    if (this.#text.length <= 2 * KEPT_CHARACTERS) return
    this.#testStart = Math.max(0, this.#testStart - (this.#text.length - KEPT_CHARACTERS))
    this.#text = this.#text.slice(-KEPT_CHARACTERS)
    if (!this.#isCut) this.#onFirstCut(KEPT_CHARACTERS)
    this.#isCut = true
  }
}
