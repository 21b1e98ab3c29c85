import { API_KEY } from '../../../protocol/api/index.ts'
import { ErrorCode, errorName } from '../../../protocol/errors.ts'
import type { HostPort } from '../../../src/base/network.ts'
import type { ClientProcess } from '../client-process.ts'
import { must } from '../violation.ts'
import type { TopicPlan } from '../workload.ts'
import type { World } from '../world.ts'
import { type GroupMember, type GroupOptions, type Seat, SimulatedGroup } from './group.ts'
import { LEASE_MS, REBALANCE_TIMEOUT_MS, SESSION_MS } from './plan.ts'
import { byId, type Items } from './protocols.ts'

/** A rebalance may wait for the session of a dead member. */
const REBALANCE_REQUEST = { timeoutMs: 2 * SESSION_MS }
/** The last version that has one group and no topic ids. */
const BY_NAME = 7
const FORGOTTEN: readonly number[] = [ErrorCode.UNKNOWN_MEMBER_ID, ErrorCode.FENCED_INSTANCE_ID]
const OUTDATED: readonly number[] = [
  ErrorCode.REBALANCE_IN_PROGRESS,
  ErrorCode.ILLEGAL_GENERATION,
  ErrorCode.MEMBER_ID_REQUIRED,
]

/** What the members of a classic group share. */
export interface ClassicGroup {
  readonly groupId: string
  /** All partitions, each as `topic:partition`. */
  readonly items: Items
  /** The highest acknowledged commit of each partition. */
  readonly committed: Map<string, number>
  readonly protocolType: string
  readonly subscription: Buffer
  /** Errors with which the group may refuse a member, besides those of a rebalance. */
  readonly refusals?: readonly number[]
  encode(items: Items, generationId: number): Buffer
  /** Returns undefined if the bytes are no assignment of this generation. */
  decode(bytes: Buffer, generationId: number): Items | undefined
  /** Names a partition as the group's members of other protocols do. */
  shownAs?(item: string): string
}

export function classicGroup(
  world: World,
  topics: readonly TopicPlan[],
  newClient: GroupOptions['newClient'],
): SimulatedGroup {
  const items = topics.flatMap(({ name, partitions }) =>
    Array.from({ length: partitions }, (_, index) => `${name}:${index}`),
  )
  const group: ClassicGroup = {
    groupId: 'classics',
    items,
    committed: new Map(),
    protocolType: 'simulated',
    subscription: Buffer.alloc(0),
    encode: (items, generationId) => Buffer.from(JSON.stringify({ generationId, items })),
    decode: (bytes, generationId) => {
      const given = JSON.parse(bytes.toString() || '{}') as { generationId?: number; items?: Items }
      return given.generationId === generationId ? given.items : undefined
    },
  }
  return new SimulatedGroup(world, {
    protocol: { groupId: group.groupId, isExclusive: true, topics: topics.map(({ name }) => name) },
    items: items.length,
    newClient,
    newMember: (seat) => new ClassicMember(world, group, seat),
  })
}

/** A member of a classic group with an eager assignor: it gives up all partitions before it joins again. */
export class ClassicMember implements GroupMember {
  readonly process: ClientProcess
  readonly #world: World
  readonly #group: ClassicGroup
  readonly #seat: Seat
  /** The brokers that the member has asked since its rebalance began. */
  readonly #asked = new Set<string>()
  #memberId = ''
  #generationId = -1
  /** Undefined while the member must join. */
  #assigned: Items | undefined
  #leaseEndMs = 0
  #isLeaving = false

  constructor(world: World, group: ClassicGroup, seat: Seat) {
    this.#world = world
    this.process = seat.process
    this.#group = group
    this.#seat = seat
  }

  get active(): Items {
    const isValid = this.#world.time.monotonicMs() < this.#leaseEndMs && !this.process.isKilled
    return isValid ? (this.#assigned ?? []).map((item) => this.#group.shownAs?.(item) ?? item) : []
  }

  get #identity() {
    const { groupId } = this.#group
    return {
      groupId,
      memberId: this.#memberId,
      groupInstanceId: this.#seat.instanceId,
      generationId: this.#generationId,
    }
  }

  leave(): void {
    this.#isLeaving = true
  }

  async run(): Promise<void> {
    const { client } = this.process
    while (!this.#isLeaving) {
      if (this.#assigned === undefined) await this.#rebalance()
      if (this.#assigned !== undefined) await this.#heartbeat(this.#assigned)
      await this.process.sleep(client.random.below(this.#assigned === undefined ? 100 : 1500))
    }
    this.#assigned = undefined
    const { groupId, memberId, groupInstanceId } = this.#identity
    if (memberId === '' || groupInstanceId !== null) return
    const body = { groupId, members: [{ memberId, groupInstanceId }] }
    await this.#ask((address) => client.request(address, API_KEY.LEAVE_GROUP, body))
    this.process.note('has left')
  }

  async #rebalance(): Promise<void> {
    const { client } = this.process
    const { protocolType, subscription, encode, decode } = this.#group
    const join = {
      ...this.#identity,
      sessionTimeoutMs: SESSION_MS,
      rebalanceTimeoutMs: REBALANCE_TIMEOUT_MS,
      protocolType,
      protocols: [{ name: 'round-robin', metadata: subscription }],
    }
    const joined = await this.#ask((address) => client.request(address, API_KEY.JOIN_GROUP, join, REBALANCE_REQUEST))
    if (!FORGOTTEN.includes(joined.errorCode)) this.#memberId = joined.memberId || this.#memberId
    if (joined.errorCode !== ErrorCode.NONE) return
    const { generationId, members, protocolName } = joined
    this.#generationId = generationId
    // Each generation moves the partitions, so that an assignment of another generation shows.
    const assignments = members.map(({ memberId }, place) => {
      const items = this.#group.items.filter((_, index) => (index + generationId) % members.length === place)
      return { memberId, assignment: encode(items, generationId) }
    })
    const sync = { ...this.#identity, protocolType, protocolName, assignments }
    const synced = await this.#ask((address) => client.request(address, API_KEY.SYNC_GROUP, sync, REBALANCE_REQUEST))
    if (synced.errorCode !== ErrorCode.NONE) return
    const given = decode(synced.assignment, generationId)
    must(
      given !== undefined,
      'a member gets no assignment of its generation',
      () => `${client.name} gets "${synced.assignment}" in generation ${generationId}`,
    )
    this.#assigned = given
    this.process.note(`has [${given}] in generation ${generationId}`)
    if (this.#asked.size > 1) this.#world.count('rebalances of a classic group during a failover')
    this.#asked.clear()
  }

  /** A replaced coordinator still answers heartbeats. So the member uses its partitions only after a commit. */
  async #heartbeat(assigned: Items): Promise<void> {
    const sentMs = this.#world.time.monotonicMs()
    const { errorCode, address } = await this.#ask(async (address) => ({
      ...(await this.process.client.request(address, API_KEY.HEARTBEAT, this.#identity)),
      address,
    }))
    if (errorCode !== ErrorCode.NONE || assigned.length === 0 || this.#leaseEndMs - sentMs > LEASE_MS / 2) return
    if (!(await this.process.attempt(() => this.#fetchAndCommit(address, assigned)))) return
    this.#leaseEndMs = sentMs + LEASE_MS
    this.#seat.onChange()
  }

  /** Checks that the coordinator has the commits of the former owners. The offsets are times, so they only rise. */
  async #fetchAndCommit(address: HostPort, assigned: Items): Promise<boolean> {
    const { client } = this.process
    const { groupId, committed } = this.#group
    const expected = new Map(committed)
    const wanted = { groupId, topics: byId(assigned).map(([name, partitionIndexes]) => ({ name, partitionIndexes })) }
    const fetched = await client.request(address, API_KEY.OFFSET_FETCH, wanted, { version: BY_NAME })
    if (fetched.errorCode !== ErrorCode.NONE || this.process.isKilled) return false
    const committedOffset = Math.floor(this.#world.time.monotonicMs())
    const topics = byId(assigned).map(([name, indexes]) => ({
      name,
      partitions: indexes.map((partitionIndex) => ({ partitionIndex, committedOffset, committedMetadata: '' })),
    }))
    const commit = { groupId, memberId: this.#memberId, generationIdOrMemberEpoch: this.#generationId, topics }
    const answer = await client.request(address, API_KEY.OFFSET_COMMIT, commit, { version: BY_NAME })
    if (answer.topics.some(({ partitions }) => partitions.some(({ errorCode }) => errorCode))) return false
    for (const { name, partitions } of fetched.topics)
      for (const { partitionIndex, committedOffset: found } of partitions) {
        const item = `${name}:${partitionIndex}`
        must(
          found >= (expected.get(item) ?? -1),
          'a committed offset is lost',
          () => `${client.name} gets ${found} for ${item} from ${address.host}, not ${expected.get(item)}`,
        )
        committed.set(item, Math.max(committedOffset, committed.get(item) ?? -1))
      }
    return true
  }

  /** After an error, the member must join again. */
  async #ask<Answer extends { errorCode: number }>(request: (address: HostPort) => Promise<Answer>): Promise<Answer> {
    const answer = await this.process.askCoordinator('group', this.#group.groupId, (address) => {
      if (this.#assigned === undefined) this.#asked.add(address.host)
      return request(address)
    })
    const { errorCode } = answer
    if (errorCode === ErrorCode.NONE) return answer
    const what = `is refused with ${errorName(errorCode)}`
    must(
      [...FORGOTTEN, ...OUTDATED, ...(this.#group.refusals ?? [])].includes(errorCode),
      'an unexpected error',
      () => `${this.process.client.name} ${what}`,
    )
    this.process.note(what)
    if (FORGOTTEN.includes(errorCode)) this.#memberId = ''
    this.#assigned = undefined
    this.#leaseEndMs = 0
    return answer
  }
}
