import { must } from '../violation.ts'

/** Checks that the quorum and each partition have at most one leader per epoch. */
export class Leaders {
  readonly #byEpoch = new Map<string, number>()

  /**
   * Records that the host `reporter` considers the node `leader` the leader of `what` in `epoch`. `what` names the
   * quorum or a partition. Checks that no host has reported a different leader of `what` for the same epoch.
   */
  claim(what: string, epoch: number, leader: number, reporter: string): void {
    const key = `${what}/${epoch}`
    const known = this.#byEpoch.get(key)
    if (known === undefined) this.#byEpoch.set(key, leader)
    must(
      known === undefined || known === leader,
      'two leaders in one epoch',
      () => `${reporter} reports ${leader} as leader of ${what} in epoch ${epoch}, but it is ${known}`,
    )
  }
}
