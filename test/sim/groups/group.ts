import { ClientProcess, KilledError } from '../client-process.ts'
import type { ClusterClient } from '../cluster-client.ts'
import { must } from '../violation.ts'
import type { World } from '../world.ts'
import type { GroupProtocol, Items } from './protocols.ts'

const MEMBERS = 3

/** What a group gives to each of its members. */
export interface Seat {
  readonly process: ClientProcess
  readonly instanceId: string | null
  /** Called when the member has begun to use a partition or task. */
  onChange(): void
}

export interface GroupMember {
  readonly process: ClientProcess
  /** The partitions or active tasks that the member uses. */
  readonly active: Items
  /** Resolves when the member has left. @throws KilledError */
  run(): Promise<void>
  leave(): void
}

export interface GroupOptions {
  readonly protocol: Omit<GroupProtocol, 'heartbeat'>
  newMember(seat: Seat): GroupMember
  /** The number of partitions or tasks that the group distributes among its members. */
  readonly items: number
  /** Whether the group may refuse some members for good, so that the others have all partitions. */
  readonly mayKeepOut?: boolean
  newClient(name: string): ClusterClient
  /**
   * Runs whatever a member does besides sending heartbeats. The work continues until the member's process is killed.
   */
  work?(member: GroupMember): Promise<void>
}

/** A group whose members join, leave and are killed. Checks that no partition or task has two owners. */
export class SimulatedGroup {
  readonly #world: World
  readonly #options: GroupOptions
  /**
   * The current members of the group. When a member leaves the group or is killed, a new member with a new client
   * process takes its place in this array.
   */
  readonly #members: GroupMember[] = []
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
   * Describes what is still wrong with the group's assignment. Returns [] once all partitions or tasks are assigned and
   * spread over the members.
   */
  unsettled(): string[] {
    const { protocol, items, mayKeepOut } = this.#options
    const owned = this.#members.map(({ active }) => active)
    const isComplete = new Set(owned.flat()).size === items
    const busy = owned.filter(({ length }) => length > 0).length
    // Check that enough members have an assignment. In a share group, every member must have one. Other groups may have
    // idle members: with two partitions per topic, the range assignor uses only two members.
    const isSpread =
      busy >= (protocol.isExclusive ? Math.min(MEMBERS, Math.ceil(items / protocol.topics.length)) : MEMBERS)
    return isComplete && (isSpread || mayKeepOut) ? [] : [`${this.#describe()}, of ${items}`]
  }

  /**
   * Keeps one slot in the group filled. Whenever the member in that slot leaves or is killed, a new client process
   * takes over.
   */
  async #occupy(place: number): Promise<void> {
    const { protocol, newClient, newMember, work } = this.#options
    const random = this.#world.random.fork()
    const name = `${protocol.groupId}-${place}`
    const instanceId = protocol.isExclusive && random.below(3) === 0 ? name : null
    for (let count = 1; ; count++) {
      const process = new ClientProcess(newClient(`${name}.${count}`), this.#world.trace)
      const member = newMember({ process, instanceId, onChange: () => this.#check() })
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
