import { must } from '../violation.ts'

/** Checks that the quorum and each partition have at most one leader per epoch. */
export class Leaders {
  readonly #byEpoch = new Map<string, number>()

  /**
   * Records which node a host reports as the leader of an epoch. Checks that no earlier report names a different leader
   * for that epoch.
   * @param what the name of the quorum or partition that the report is about.
   * @param leader the node id of the reported leader.
   * @param reporter the host that makes the report.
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
