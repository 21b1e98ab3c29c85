const MAX_FACTOR = 16

/**
 * Lengthens the time that a round of votes may take, until the quorum has a leader again. With a fixed timeout, as in
 * Apache Kafka, voters whose disks or links are slower than that timeout never finish an election.
 */
export class ElectionBackoff {
  #factor = 1
  #isElecting = false
  /** The ids of the pre-vote requests that were unanswered when their round timed out. */
  readonly #overdue = new Set<number>()

  /** The multiple of the election timeout that the next round gets. */
  get factor(): number {
    return this.#factor
  }

  /** Called before this node votes in a new epoch. An earlier vote that has led to no leader doubles the time. */
  voting(): void {
    if (this.#isElecting) this.#double()
    this.#isElecting = true
  }

  preVoteTimedOut(requestIds: Iterable<number>): void {
    for (const id of requestIds) this.#overdue.add(id)
  }

  /** A pre-vote also times out if the other voters are down, so only a late response doubles the time. */
  settled(requestId: number, hasResponse: boolean): void {
    if (this.#overdue.delete(requestId) && hasResponse) this.#double()
  }

  reset(): void {
    this.#factor = 1
    this.#isElecting = false
    this.#overdue.clear()
  }

  #double(): void {
    this.#factor = Math.min(2 * this.#factor, MAX_FACTOR)
    this.#overdue.clear()
  }
}
