import type { Client } from './clients.ts'
import type { PartitionHistory, Reader } from './partition-history.ts'
import { gapsInAll, type Range } from './ranges.ts'

/** A range of offsets that a group has skipped: the group never fetched them, but committed a later offset. */
export interface Jump extends Range {
  readonly client: Client
  readonly memberId: string
  readonly atMs: number
}

/** Describes how far one consumer group has read in one partition. */
export interface Position {
  /**
   * The group's last known committed offset, taken from a commit or an OffsetFetch response. On the next commit, the
   * range between this offset and the new one is checked for skipped records.
   */
  base: number
  /** The offset at which the group began to read the partition during the chaos run. */
  readonly start: number
  jumps: Jump[]
}

export interface Commit {
  readonly client: Client
  /** The member id, which is empty if the client is not a member of the group. */
  readonly memberId: string
  readonly isTransactional: boolean
  readonly offset: number
  readonly atMs: number
}

/**
 * The maximum number of jumps that are recorded and reported per group and partition. A "jump" is a range of offsets
 * that a group committed without having fetched the records.
 */
const MAX_JUMPS = 1000
const MAX_MEMBERS = 1000

/** Holds the members, read positions and commits of one consumer group, as recorded during a chaos run. */
export class GroupHistory {
  readonly groupId: string
  readonly clients = new Set<Client>()
  readonly positions = new Map<PartitionHistory, Position>()
  /** The group's committed offsets, as its coordinator last reported them, and the time at which each last changed. */
  readonly committed = new Map<PartitionHistory, { readonly offset: number; readonly changedMs: number }>()
  /** The offsets that the group passed over when it had no committed offset, and began again at the end of the log. */
  readonly restarts = new Map<PartitionHistory, Jump[]>()
  hasDroppedJumps = false
  isShareGroup = false
  lastSeenMs = Number.NEGATIVE_INFINITY
  /** The last time at which the group committed a higher offset, or acknowledged records as a share group. */
  lastCommitMs = Number.NEGATIVE_INFINITY
  /** The time at which each current member was first seen, by member id. */
  readonly #joinedMs = new Map<string, number>()
  #hasHadMembers = false

  constructor(groupId: string) {
    this.groupId = groupId
  }

  /** Notes a request that a client has sent as a consumer of this group. */
  sawConsumer(client: Client, memberId: string, atMs: number): void {
    this.clients.add(client)
    this.lastSeenMs = atMs
    client.groupIds.add(this.groupId)
    if (memberId === '' || this.#joinedMs.has(memberId)) return
    this.#hasHadMembers = true
    if (this.#joinedMs.size < MAX_MEMBERS) this.#joinedMs.set(memberId, atMs)
  }

  readersIn(partition: PartitionHistory): Reader[] {
    return partition.readersFor(this.groupId).filter(({ client }) => this.clients.has(client))
  }

  /** Notes the offset of a member's Fetch, which shows a skip that no commit would reveal. */
  fetches(partition: PartitionHistory, client: Client, to: number, atMs: number): void {
    if (this.positions.has(partition) || partition.startFor(to) === 0) return
    const restarts = this.restarts.get(partition) ?? []
    const reached = this.readersIn(partition).map(({ delivered, firstOffset }) => Math.max(delivered.end, firstOffset))
    const from = Math.max(restarts.at(-1)?.to ?? 0, ...reached)
    if (reached.length === 0 || from >= to) return
    if (restarts.length === MAX_JUMPS) this.hasDroppedJumps = true
    else this.restarts.set(partition, [...restarts, { from, to, client, memberId: '', atMs }])
  }

  /** Notes that a member has left the group. */
  left(memberId: string): void {
    const joinedMs = this.#joinedMs.get(memberId)
    if (joinedMs === undefined) return
    this.#joinedMs.delete(memberId)
    for (const [partition, position] of this.positions) {
      // A member that commits without ever fetching is resetting offsets, so don't report it for skipping records. The
      // kafkajs admin client resets offsets this way: it joins the group, commits and leaves.
      const hasFetched = ({ client }: Jump) => (partition.readers.get(client)?.lastFetchMs ?? -1) >= joinedMs
      position.jumps = position.jumps.filter((jump) => jump.memberId !== memberId || hasFetched(jump))
    }
  }

  /**
   * Notes the offset at which the group resumes reading after an OffsetFetch or an offset reset. Jumping ahead in this
   * way is legitimate, so it is not reported as skipping records.
   */
  resumeAt(partition: PartitionHistory, offset: number): void {
    this.#positionIn(partition, () => offset).base = offset
  }

  /**
   * Records a successful offset commit. If the commit moves past offsets that were never delivered to the group, those
   * offsets are marked as skipped. Returns whether a consumer has moved the group forward.
   */
  commit(partition: PartitionHistory, commit: Commit): boolean {
    const { client, memberId, offset, atMs } = commit
    if (this.#isReset(partition, commit)) {
      this.resumeAt(partition, offset)
      return false
    }
    if (!commit.isTransactional) this.sawConsumer(client, memberId, atMs)
    const readers = partition.readersFor(this.groupId)
    // If it is unknown where the group began reading, guess the highest start offset among its clients. A guess that is
    // too low would make the group appear to have skipped records.
    const position = this.#positionIn(partition, () => {
      const own = readers.filter((reader) => this.clients.has(reader.client))
      // No known member of the group has fetched from the partition. Estimate the group's start offset from the fetches
      // of clients whose group is unknown.
      if (own.length === 0) return Math.max(partition.startFor(offset), ...readers.map(({ start }) => start))
      return Math.max(...own.map(({ start }) => start))
    })
    const delivered = readers.filter((reader) => this.clients.has(reader.client)).map((reader) => reader.delivered)
    for (const gap of gapsInAll({ from: position.base, to: offset }, delivered)) {
      const last = position.jumps.at(-1)
      if (last?.to === gap.from && last.client === client && last.memberId === memberId) last.to = gap.to
      else if (position.jumps.length < MAX_JUMPS) position.jumps.push({ ...gap, client, memberId, atMs })
      else this.hasDroppedJumps = true
    }
    const hasAdvanced = offset > position.base
    position.base = offset
    return hasAdvanced
  }

  /**
   * Guesses whether an offset commit is an administrator's reset. Resets have no member id, but neither do the commits
   * of a consumer that uses `assign()`. That consumer is recognized by two signs: it has fetched from the partition,
   * and its group has never had members.
   */
  #isReset(partition: PartitionHistory, { client, memberId, isTransactional }: Commit): boolean {
    return memberId === '' && !isTransactional && (this.#hasHadMembers || !partition.readers.has(client))
  }

  #positionIn(partition: PartitionHistory, startOf: () => number): Position {
    let position = this.positions.get(partition)
    if (position === undefined) {
      const start = startOf()
      position = { base: start, start, jumps: [] }
      this.positions.set(partition, position)
    }
    return position
  }
}
