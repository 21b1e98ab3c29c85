import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode, errorName } from '../../protocol/errors.ts'
import { type Peer, PeerError } from '../../src/net/peer.ts'
import type { SeededRandom } from '../../src/testing/seeded-random.ts'
import { expect } from './content.ts'

/** Selects version 8 of OffsetCommit and OffsetFetch, which identifies topics by name rather than by id. */
const BY_NAME = { version: 8 }
const SESSION_MS = 1_800_000

/**
 * Commits offsets for a group, either as a member of the group or without joining it. The committed offsets must
 * survive restarts of the broker.
 */
export class SoakGroup {
  readonly id: string
  readonly #topic: string
  readonly #random: SeededRandom
  /** For each partition, the last offset whose commit was acknowledged, and the last offset whose commit was sent. */
  readonly #committed = new Map<number, { acknowledged: number; sent: number }>()
  readonly #withMember: boolean
  #member: { memberId: string; generationId: number } | undefined
  #next = 1

  constructor(id: string, topic: string, partitions: number, withMember: boolean, random: SeededRandom) {
    this.id = id
    this.#topic = topic
    this.#withMember = withMember
    this.#random = random
    for (let index = 0; index < partitions; index++) this.#committed.set(index, { acknowledged: -1, sent: -1 })
  }

  /** Commits offsets until the broker closes the connection. @throws Violation */
  async run(peer: Peer): Promise<void> {
    try {
      await this.#find(peer)
      if (this.#withMember && this.#member === undefined) await this.#join(peer)
      for (;;) await this.#commit(peer)
    } catch (error) {
      if (!(error instanceof PeerError)) throw error
      expect(error.code === 'ECLOSED', () => `group ${this.id}: ${error.message}`)
    }
  }

  /**
   * Checks that the broker still has the group's offsets and this client's membership. Each offset must match either
   * the last commit acknowledged or the last commit sent, whose response may have been lost.
   */
  async verify(peer: Peer): Promise<void> {
    await this.#find(peer)
    const { groups } = await peer.send(API_KEY.OFFSET_FETCH, { groups: [{ groupId: this.id, topics: null }] }, BY_NAME)
    const { errorCode, topics } = groups[0]!
    expect(errorCode === 0, () => `group ${this.id}: OffsetFetch failed with ${errorName(errorCode)}`)
    const partitions = topics.find(({ name }) => name === this.#topic)?.partitions ?? []
    for (const [index, offsets] of this.#committed) {
      const found = partitions.find(({ partitionIndex }) => partitionIndex === index)
      const offset = found?.committedOffset ?? -1
      const { acknowledged, sent } = offsets
      expect(
        offset === acknowledged || offset === sent,
        () =>
          `group ${this.id}, ${this.#topic}-${index}: the committed offset is ${offset}, but ${acknowledged} was acknowledged and ${sent} sent last`,
      )
      expect(
        offset === -1 || found?.metadata === `at ${offset}`,
        () => `group ${this.id}, ${this.#topic}-${index}: metadata ${found?.metadata} with offset ${offset}`,
      )
      offsets.acknowledged = offset
      offsets.sent = offset
    }
    if (this.#member === undefined) return
    const heartbeat = await peer.send(API_KEY.HEARTBEAT, { groupId: this.id, ...this.#member })
    expect(
      heartbeat.errorCode === 0,
      () => `group ${this.id}: Heartbeat of its only member failed with ${errorName(heartbeat.errorCode)}`,
    )
  }

  async #find(peer: Peer): Promise<void> {
    const { coordinators } = await peer.send(API_KEY.FIND_COORDINATOR, { coordinatorKeys: [this.id] }, { version: 4 })
    const { errorCode } = coordinators[0]!
    expect(errorCode === 0, () => `group ${this.id}: FindCoordinator failed with ${errorName(errorCode)}`)
  }

  async #join(peer: Peer): Promise<void> {
    const body = {
      groupId: this.id,
      sessionTimeoutMs: SESSION_MS,
      rebalanceTimeoutMs: 10_000,
      memberId: '',
      // If the broker is killed during a join, the group may keep a member whose id the client never learns. The client
      // uses static membership so that its next join replaces that abandoned member.
      groupInstanceId: 'soak',
      protocolType: 'consumer',
      protocols: [{ name: 'range', metadata: Buffer.from('subscription') }],
    }
    const joined = await peer.send(API_KEY.JOIN_GROUP, body)
    expect(joined.errorCode === 0, () => `group ${this.id}: JoinGroup failed with ${errorName(joined.errorCode)}`)
    const { memberId, generationId } = joined
    const synced = await peer.send(API_KEY.SYNC_GROUP, {
      groupId: this.id,
      generationId,
      memberId,
      groupInstanceId: 'soak',
      protocolType: 'consumer',
      protocolName: 'range',
      assignments: [{ memberId, assignment: Buffer.from('everything') }],
    })
    expect(synced.errorCode === 0, () => `group ${this.id}: SyncGroup failed with ${errorName(synced.errorCode)}`)
    expect(synced.assignment.toString() === 'everything', () => `group ${this.id}: assigned ${synced.assignment}`)
    this.#member = { memberId, generationId }
  }

  async #commit(peer: Peer): Promise<void> {
    const chosen = [...this.#committed].filter(() => this.#random.below(2) === 0)
    if (chosen.length === 0) return
    const offset = this.#next++
    for (const [, offsets] of chosen) offsets.sent = offset
    const partitions = chosen.map(([partitionIndex]) => ({
      partitionIndex,
      committedOffset: offset,
      committedMetadata: `at ${offset}`,
    }))
    const member = this.#member
    const identity = member
      ? { generationIdOrMemberEpoch: member.generationId, memberId: member.memberId, groupInstanceId: 'soak' }
      : { memberId: '' }
    const body = { groupId: this.id, ...identity, topics: [{ name: this.#topic, partitions }] }
    const { topics } = await peer.send(API_KEY.OFFSET_COMMIT, body, BY_NAME)
    for (const { partitionIndex, errorCode } of topics[0]!.partitions) {
      expect(
        errorCode === ErrorCode.NONE,
        () => `group ${this.id}, ${this.#topic}-${partitionIndex}: OffsetCommit failed with ${errorName(errorCode)}`,
      )
    }
    for (const [, offsets] of chosen) offsets.acknowledged = offset
  }
}
