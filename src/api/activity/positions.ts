import { API_KEY } from '../../../protocol/api/index.ts'
import { partitionKey, type TopicPartition } from '../../../protocol/topic-partition.ts'
import { BoundedMap } from '../../base/bounded.ts'
import type { RequestHeader } from '../../base/request.ts'
import type { Clock } from '../../base/time.ts'
import type { TopicImage } from '../../metadata/image.ts'
import type { Facts, FetchPosition, Link, Listing, Member, Place } from '../witness/facts.ts'

/** A member that makes no progress for this long is paused, or does not poll. Test runners give a test 5 seconds. */
const STEP_WITHIN_MS = 2000
/** A wait must also have looked this often, since on a busy machine the broker itself may use up that time. */
const STEP_WITHIN_LOOKS = 50
const STARTED_WITHIN_MS = 30_000
/** kafkajs lets a Fetch wait for 5 seconds. */
const FETCHES_WITHIN_MS = 6000
const MAX_TRACKED = 10_000

interface Group {
  readonly groupId: string
  readonly members: readonly { readonly memberId: string; readonly partitions: readonly TopicPartition[] }[]
}

interface Assignment {
  readonly clientId: string
  readonly atMs: number
  /** False from the member's join until it has got the assignment. */
  readonly isSent: boolean
  /** When its client last asked for an offset that it had not asked for since the assignment. */
  lastStepMs: number
  looksSinceStep: number
}

/** The members with one client id that are assigned one partition, each in another group. */
interface Assignees {
  /** Those for which no connection fetches. */
  unserved: number
  lastAssignedMs: number
}

/**
 * Knows whether the members of a group have their positions, which their first Fetch shows. A Fetch names no group,
 * and services often share the default client id, so it counts the connections that read a partition.
 */
export class Positions implements Facts {
  readonly #clock: Clock
  /** By group id and member id. */
  readonly #assignments = new BoundedMap<string, Map<string, Assignment>>(MAX_TRACKED)
  /** The assignments whose members may still be finding their positions, with the offsets asked for so far. */
  readonly #starting = new BoundedMap<Assignment, Set<string>>(MAX_TRACKED)
  readonly #fetchPositions: () => Iterable<FetchPosition>
  readonly #lastFetchMs = new WeakMap<Link, number>()

  constructor(clock: Clock, fetchPositions: () => Iterable<FetchPosition>) {
    this.#clock = clock
    this.#fetchPositions = fetchPositions
  }

  assigned(link: Link, member: Member): void {
    this.#begin(link, member, true)
  }

  #begin({ clientId }: Link, { groupId, memberId }: Member, isSent: boolean): void {
    const members = this.#assignments.get(groupId) ?? new BoundedMap<string, Assignment>(MAX_TRACKED)
    const atMs = this.#clock.monotonicMs()
    const assignment = { clientId, atMs, isSent, lastStepMs: atMs, looksSinceStep: 0 }
    this.#assignments.set(groupId, members.set(memberId, assignment))
    this.#starting.set(assignment, new Set())
  }

  /** A classic group is Stable with the SyncGroup of its leader, which may come before that of this member. */
  heard(link: Link, member: Member, step: 'join' | 'heartbeat', isAccepted: boolean): void {
    if (step === 'join' && isAccepted) this.#begin(link, member, false)
  }

  left(_link: Link, { groupId, memberId }: Member): void {
    this.#assignments.get(groupId)?.delete(memberId)
  }

  lookedUp(link: Link, _groupId: string, { topic, index }: Place): void {
    this.#step(link, `${topic} ${index} commit`)
  }

  listed(link: Link, { name }: TopicImage, listings: readonly Listing[]): void {
    if (this.#starting.size === 0) return
    for (const { index, isEnd } of listings) this.#step(link, `${name} ${index} ${isEnd ? 'end' : 'start'}`)
  }

  /** Sarama needs three requests for each partition, and each may wait for a Fetch on the same connection. */
  #step({ clientId }: Link, step: string): void {
    const nowMs = this.#clock.monotonicMs()
    for (const [assignment, steps] of this.#starting) {
      if (nowMs - assignment.lastStepMs > STARTED_WITHIN_MS) this.#starting.delete(assignment)
      else if (assignment.clientId === clientId && !steps.has(step)) {
        steps.add(step)
        assignment.lastStepMs = nowMs
        assignment.looksSinceStep = 0
      }
    }
  }

  requested(link: Link, { apiKey }: RequestHeader): void {
    if (apiKey === API_KEY.FETCH) this.#lastFetchMs.set(link, this.#clock.monotonicMs())
  }

  /**
   * Names a member of `group` that has not got its assignment, or has not fetched since, and may still do so.
   * @param others the other groups
   * @param hasInput whether the group subscribes to a topic that exists
   */
  missingIn(group: Group, others: readonly Group[], hasInput = false): string | undefined {
    const assignees = this.#assigneesOf([group, ...others])
    const nowMs = this.#clock.monotonicMs()
    // A leader that lacks the metadata assigns nothing, and soon joins again, as kafka-python does on a slow machine.
    const awaitsRejoin = hasInput && group.members.every(({ partitions }) => partitions.length === 0)
    let first: string | undefined
    for (const { memberId, partitions } of group.members) {
      const assignment = this.#assignments.get(group.groupId)?.get(memberId)
      if (assignment === undefined) continue
      if (++assignment.looksSinceStep > STEP_WITHIN_LOOKS && nowMs - assignment.lastStepMs > STEP_WITHIN_MS) continue
      if (awaitsRejoin) first ??= 'its leader has assigned no partition yet'
      if (!assignment.isSent) first ??= `member ${memberId} has not asked for its assignment yet`
      const missing = partitions
        .map(partitionKey)
        .find((key) => assignees.get(`${key} ${assignment.clientId}`)!.unserved > 0)
      if (missing !== undefined) first ??= `member ${memberId} has not fetched from ${missing} yet`
    }
    return first
  }

  /** Whether a client keeps fetching a partition, and only beyond this offset. */
  fetchesPast(clientId: string, place: TopicPartition, offset: number): boolean {
    const sinceMs = this.#clock.monotonicMs() - FETCHES_WITHIN_MS
    const wanted = partitionKey(place)
    const own = [...this.#fetchPositions()].filter(({ link, key }) => link.clientId === clientId && key === wanted)
    return own.length > 0 && own.every((one) => this.#lastFetchMs.get(one.link)! > sinceMs && one.offset > offset)
  }

  #assigneesOf(groups: readonly Group[]): Map<string, Assignees> {
    const all = new Map<string, Assignees>()
    const members = groups.flatMap(({ groupId, members }) => members.map((member) => ({ groupId, ...member })))
    for (const { groupId, memberId, partitions } of members) {
      const assignment = this.#assignments.get(groupId)?.get(memberId)
      if (assignment === undefined) continue
      for (const partition of partitions) {
        const key = `${partitionKey(partition)} ${assignment.clientId}`
        const { unserved = 0, lastAssignedMs = 0 } = all.get(key) ?? {}
        all.set(key, { unserved: unserved + 1, lastAssignedMs: Math.max(lastAssignedMs, assignment.atMs) })
      }
    }
    for (const { link, key } of this.#fetchPositions()) {
      const assignees = all.get(`${key} ${link.clientId}`)
      // An older Fetch may be that of the partition's former owner.
      if (assignees !== undefined && this.#lastFetchMs.get(link)! >= assignees.lastAssignedMs) assignees.unserved--
    }
    return all
  }
}
