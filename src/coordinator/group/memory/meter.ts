/**
 * Adds up the estimated size of group state that exists only in memory. Meters can be nested, and a parent's total
 * includes its children.
 */
export class Meter {
  #bytes = 0
  #parent: Meter | undefined

  get bytes(): number {
    return this.#bytes
  }

  add(bytes: number): void {
    this.#bytes += bytes
    this.#parent?.add(bytes)
  }

  /**
   * Moves this meter under a new parent meter. This meter's bytes are subtracted from the previous parent and added to
   * `parent`. Passing undefined detaches the meter.
   */
  attachTo(parent: Meter | undefined): void {
    this.#parent?.add(-this.#bytes)
    this.#parent = parent
    parent?.add(this.#bytes)
  }
}
