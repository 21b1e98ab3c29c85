import { setTimeout as sleep } from 'node:timers/promises'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode, errorName } from '../../protocol/errors.ts'
import { until } from '../../test/soak/waiting.ts'
import { Connection } from '../connection.ts'
import { type Contender, cpuSecondsOf, type Figures } from './contender.ts'

const TIMEOUT_MS = 60_000
/**
 * Members send heartbeats at this interval. With the usual 5 s, waiting for the next heartbeat would dominate the
 * result.
 */
const HEARTBEAT_MS = 200

/**
 * Makes `count` members join a consumer group (KIP-848) at once, and measures the time until each has one partition.
 *
 * @param topic has `count` partitions
 */
export async function settling(contender: Contender, topic: string, group: string, count: number): Promise<Figures> {
  const connections = await Connection.openMany(contender.bootstrap[0]!, count)
  const members = connections.map((connection, index) => new Member(connection, topic, group, `member-${index}`))
  await until(TIMEOUT_MS, 'the group had no coordinator', () => members[0]!.hasCoordinator(), Boolean)
  const [startedMs, cpuBefore] = [performance.now(), cpuSecondsOf(contender)]
  let settled = 0
  let figures: Figures | undefined
  const run = async (member: Member, index: number) => {
    // Each member sends its heartbeats at a different point in the interval, as independent clients would.
    const untilNextMs = () => HEARTBEAT_MS - ((performance.now() + (index * HEARTBEAT_MS) / count) % HEARTBEAT_MS)
    while (figures === undefined) {
      const before = member.partitions
      await member.heartbeat()
      settled += Number(member.partitions === 1) - Number(before === 1)
      if (settled === count)
        figures ??= { ms: performance.now() - startedMs, 'CPU s': cpuSecondsOf(contender) - cpuBefore }
      // Like a real client, confirm a new assignment at once. Otherwise wait until the next heartbeat is due.
      if (member.partitions === before) await sleep(untilNextMs() + 1)
    }
    await member.leave()
  }
  await Promise.all(members.map(run))
  return figures!
}

class Member {
  readonly #connection: Connection
  readonly #topic: string
  readonly #ids: { readonly groupId: string; readonly memberId: string }
  #epoch = 0
  #owned: { topicId: string; partitions: number[] }[] = []
  #isReported = false

  constructor(connection: Connection, topic: string, groupId: string, memberId: string) {
    this.#topic = topic
    this.#connection = connection
    this.#ids = { groupId, memberId }
  }

  get partitions(): number {
    return this.#owned[0]?.partitions.length ?? 0
  }

  async hasCoordinator(): Promise<boolean> {
    const { groupId } = this.#ids
    await this.#connection.call(API_KEY.FIND_COORDINATOR, 2, { key: groupId, keyType: 0 })
    const request = { groupIds: [groupId], includeAuthorizedOperations: false }
    const { groups } = await this.#connection.call(API_KEY.CONSUMER_GROUP_DESCRIBE, 1, request)
    return groups[0]!.errorCode === ErrorCode.GROUP_ID_NOT_FOUND
  }

  async heartbeat(): Promise<void> {
    const { errorCode, memberEpoch, assignment } = await this.#connection.call(API_KEY.CONSUMER_GROUP_HEARTBEAT, 1, {
      ...this.#ids,
      ...(this.#epoch === 0 && { rebalanceTimeoutMs: TIMEOUT_MS, subscribedTopicNames: [this.#topic] }),
      memberEpoch: this.#epoch,
      topicPartitions: this.#isReported ? null : this.#owned,
    })
    if (errorCode !== ErrorCode.NONE) throw new Error(`a heartbeat failed: ${errorName(errorCode)}`)
    this.#epoch = memberEpoch
    this.#owned = assignment?.topicPartitions ?? this.#owned
    this.#isReported = assignment === null
  }

  async leave(): Promise<void> {
    await this.#connection.call(API_KEY.CONSUMER_GROUP_HEARTBEAT, 1, { ...this.#ids, memberEpoch: -1 })
    this.#connection.close()
  }
}
