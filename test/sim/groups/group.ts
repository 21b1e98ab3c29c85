import { ClientProcess, KilledError } from '../client-process.ts'
import type { ClusterClient } from '../cluster-client.ts'
import { must } from '../violation.ts'
import type { World } from '../world.ts'
import { Member } from './member.ts'
import type { GroupProtocol } from './protocols.ts'

const MEMBERS = 3

export interface GroupOptions {
  readonly protocol: GroupProtocol
  /** The number of partitions or tasks that the group distributes among its members. */
  readonly items: number
  newClient(name: string): ClusterClient
  /** Runs a member's work other than heartbeats, until the member's process is killed. */
  work?(member: Member): Promise<void>
}

/** A group whose members join, leave and are killed. Checks that no partition or task has two owners. */
export class SimulatedGroup {
  readonly #world: World
  readonly #options: GroupOptions
  /**
   * The current members of the group. When a member leaves the group or is killed, a new member with a new client
   * process takes its place in this array.
   */
  readonly #members: Member[] = []
  #isCalm = false

  constructor(world: World, options: GroupOptions) {
    this.#world = world
    this.#options = options
  }

  start(): void {
    for (let place = 0; place < MEMBERS; place++) this.#guard(this.#occupy(place))
  }

  /** Stops the membership changes, so that no member leaves or is killed after this call. */
  calm(): void {
    this.#isCalm = true
  }

  /**
   * Returns the reasons why the group's assignment is not final yet. It is final when the partitions or tasks are all
   * assigned, and are spread over the members.
   */
  unsettled(): string[] {
    const { protocol, items } = this.#options
    const owned = this.#members.map(({ active }) => active)
    const isComplete = new Set(owned.flat()).size === items
    const busy = owned.filter(({ length }) => length > 0).length
    // In a share group, every member must have an assignment. In other groups, the range assignor may leave members
    // idle if there are more members than partitions per topic.
    const isSpread =
      busy >= (protocol.isExclusive ? Math.min(MEMBERS, Math.ceil(items / protocol.topics.length)) : MEMBERS)
    return isComplete && isSpread ? [] : [`${this.#describe()}, of ${items}`]
  }

  /**
   * Keeps one member of the group running: starts a new client process whenever the previous member has left the group
   * or was killed.
   */
  async #occupy(place: number): Promise<void> {
    const { protocol, newClient, work } = this.#options
    const random = this.#world.random.fork()
    const name = `${protocol.groupId}-${place}`
    const instanceId = protocol.isExclusive && random.below(3) === 0 ? name : null
    for (let count = 1; ; count++) {
      const process = new ClientProcess(newClient(`${name}.${count}`), this.#world.trace)
      const member = new Member(this.#world, process, { protocol, instanceId, onChange: () => this.#check() })
      this.#members[place] = member
      this.#world.time.after(random.below(20_000), () => {
        if (this.#isCalm) return
        if (random.below(2) === 0) member.leave()
        else process.kill()
      })
      if (work) this.#guard(work(member))
      await member.run().catch(unlessKilled)
      if (!process.isKilled) process.kill()
      await this.#world.sleep(random.below(3000))
    }
  }

  #check(): void {
    const owned = this.#members.flatMap(({ active }) => active)
    const isShared = new Set(owned).size < owned.length
    must(!isShared || !this.#options.protocol.isExclusive, 'a partition or task has two owners', () => this.#describe())
  }

  #describe(): string {
    return this.#members.map(({ process, active }) => `${process.client.name} has [${active}]`).join(', ')
  }

  #guard(run: Promise<void>): void {
    run.catch(unlessKilled).catch((error) => this.#world.fail(error))
  }
}

function unlessKilled(error: unknown): void {
  if (!(error instanceof KilledError)) throw error
}
