import { API_KEY } from '../../../protocol/api/index.ts'
import { ErrorCode, errorName } from '../../../protocol/errors.ts'
import type { HostPort } from '../../../src/base/network.ts'
import type { ClientProcess } from '../client-process.ts'
import { must } from '../violation.ts'
import type { World } from '../world.ts'
import type { GroupMember, Seat } from './group.ts'
import { GROUP_TOPICS, LEASE_MS } from './plan.ts'
import type { Assignment, GroupProtocol, Items } from './protocols.ts'

const NOTHING: Assignment = { active: [], standby: [] }
const EPOCH = { JOIN: 0, LEAVE: -1, STATIC_LEAVE: -2 } as const

/**
 * The heartbeat errors after which a member gives up its assignment and joins the group again. If a heartbeat ends with
 * an error that is not in this list, the simulation fails.
 */
const REMOVED: readonly number[] = [
  ErrorCode.UNKNOWN_MEMBER_ID,
  ErrorCode.FENCED_MEMBER_EPOCH,
  ErrorCode.FENCED_INSTANCE_ID,
  ErrorCode.UNRELEASED_INSTANCE_ID,
  // A former coordinator may return this error even though the group exists.
  ErrorCode.GROUP_ID_NOT_FOUND,
]

export interface MemberOptions extends Seat {
  readonly protocol: GroupProtocol
}

/** Simulates a client process that joins a group, and stays a member until it leaves or is killed. */
export class Member implements GroupMember {
  readonly process: ClientProcess
  readonly #world: World
  readonly #options: MemberOptions
  #epoch: number = EPOCH.JOIN
  /** The last assignment that the coordinator has sent. */
  #assigned = NOTHING
  #owned = NOTHING
  /**
   * The partitions or tasks that this member listed as owned in its last heartbeat. Undefined if that heartbeat may not
   * have reached the coordinator.
   */
  #reported: Assignment | undefined
  #leaseEndMs = 0
  #isLeaving = false

  constructor(world: World, options: MemberOptions) {
    this.#world = world
    this.process = options.process
    this.#options = options
  }

  get active(): Items {
    const isValid = !this.#options.protocol.isExclusive || this.#world.time.monotonicMs() < this.#leaseEndMs
    return isValid && !this.process.isKilled ? this.#owned.active : []
  }

  leave(): void {
    this.#isLeaving = true
  }

  /**
   * Joins the group and sends heartbeats until `leave` is called, and then leaves the group. Throws KilledError if the
   * member's simulated process is killed first.
   */
  async run(): Promise<void> {
    const { process } = this
    const { random } = process.client
    while (!this.#isLeaving) {
      await this.#step()
      await process.sleep(300 + random.below(700))
    }
    const returns = this.#options.instanceId !== null && random.below(3) > 0
    this.#abandon()
    this.#epoch = returns ? EPOCH.STATIC_LEAVE : EPOCH.LEAVE
    await this.#heartbeat()
    process.note(returns ? 'has left for a while' : 'has left')
  }

  async #step(): Promise<void> {
    const { errorCode, memberEpoch, assignment, address, sentMs } = await this.#heartbeat()
    if (errorCode !== ErrorCode.NONE) {
      const what = `is refused with ${errorName(errorCode)}`
      must(REMOVED.includes(errorCode), 'an unexpected error', () => `${this.process.client.name} ${what}`)
      this.process.note(what)
      this.#abandon()
      return
    }
    this.#epoch = memberEpoch
    this.#assigned = assignment ?? this.#assigned
    const { protocol, onChange } = this.#options
    const isNew = JSON.stringify(this.#assigned) !== JSON.stringify(this.#owned)
    // Simulate a slow member, which keeps a revoked partition for a random number of heartbeats. This tests that the
    // coordinator does not reassign the partition too early.
    const givesUp = this.#owned.active.some((item) => !this.#assigned.active.includes(item))
    const takes = isNew && (!givesUp || this.process.client.random.below(4) === 0)
    if (protocol.isExclusive && (takes || this.#leaseEndMs - sentMs < LEASE_MS / 2)) {
      if (!(await this.#commit(address))) {
        this.#reported = undefined
        return
      }
      this.#leaseEndMs = sentMs + LEASE_MS
    }
    if (takes) {
      this.#owned = this.#assigned
      this.process.note(`has [${this.#owned.active}] at epoch ${memberEpoch}`)
    }
    onChange()
  }

  #heartbeat() {
    const { client } = this.process
    const { protocol, instanceId } = this.#options
    return this.process.askCoordinator('group', protocol.groupId, async (address) => {
      const sentMs = this.#world.time.monotonicMs()
      const [owned, reported] = [this.#owned, this.#reported]
      this.#reported = undefined
      const answer = await protocol.heartbeat(client, address, {
        groupId: protocol.groupId,
        memberId: client.name,
        instanceId,
        memberEpoch: this.#epoch,
        isFull: reported === undefined,
        owned: owned === reported ? undefined : owned,
      })
      if (answer.errorCode === ErrorCode.NONE) this.#reported = owned
      return { ...answer, address, sentMs }
    })
  }

  /**
   * Commits an offset to find out whether the broker at `address` is still the group's coordinator. A replaced
   * coordinator may still answer heartbeats, but it cannot commit offsets.
   */
  async #commit(address: HostPort): Promise<boolean> {
    const { client } = this.process
    const request = {
      groupId: this.#options.protocol.groupId,
      memberId: client.name,
      generationIdOrMemberEpoch: this.#epoch,
      topics: [
        { name: GROUP_TOPICS[0], partitions: [{ partitionIndex: 0, committedOffset: 0, committedMetadata: '' }] },
      ],
    }
    const answer = await this.process.attempt(() =>
      client.request(address, API_KEY.OFFSET_COMMIT, request, { version: 9 }),
    )
    return answer?.topics[0]?.partitions[0]?.errorCode === ErrorCode.NONE
  }

  #abandon(): void {
    this.#epoch = EPOCH.JOIN
    this.#assigned = NOTHING
    this.#owned = NOTHING
    this.#reported = undefined
  }
}
