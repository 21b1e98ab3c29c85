import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode, errorName } from '../../protocol/errors.ts'
import { until } from '../../test/soak/waiting.ts'
import { Connection } from '../connection.ts'
import { median } from '../numbers.ts'

const TIMEOUT_MS = 60_000
const REBALANCES = 21
const METADATA_BYTES = 100

/**
 * Returns the median time of a rebalance of a classic group, from the first JoinGroup to the last SyncGroup response.
 * All members send JoinGroup at once. Real members would learn of the rebalance only at their next heartbeat. The
 * benchmark leaves out that delay, because the delay does not depend on the broker.
 */
export async function rebalanceMs(address: string, groupId: string, count: number): Promise<number> {
  const members = (await Connection.openMany(address, count)).map((connection) => new Member(connection, groupId))
  const [first, ...others] = members
  await until(TIMEOUT_MS, 'the group had no coordinator', () => first!.askForId(), Boolean)
  // A new group's first rebalance does not wait for all members, so get that rebalance out of the way before measuring.
  // The argument identifies the round, and only needs to differ from the numbers of the measured rounds.
  await first!.rebalance(REBALANCES)
  for (const member of others) await member.askForId()
  const times: number[] = []
  for (let round = 0; round < REBALANCES; round++) {
    const startedMs = performance.now()
    await Promise.all(members.map((member) => member.rebalance(round)))
    times.push(performance.now() - startedMs)
  }
  for (const { connection } of members) connection.close()
  return median(times)
}

class Member {
  readonly connection: Connection
  readonly #groupId: string
  #memberId = ''

  constructor(connection: Connection, groupId: string) {
    this.connection = connection
    this.#groupId = groupId
  }

  /**
   * Requests a member id (KIP-394). Once the coordinator has issued the id, a rebalance waits for this member to join.
   * Returns false if the coordinator is not ready.
   */
  async askForId(): Promise<boolean> {
    await this.connection.call(API_KEY.FIND_COORDINATOR, 2, { key: this.#groupId, keyType: 0 })
    const { errorCode, memberId } = await this.#join(0)
    this.#memberId = memberId
    return errorCode === ErrorCode.MEMBER_ID_REQUIRED
  }

  async rebalance(round: number): Promise<void> {
    const { generationId, members } = succeeded(await this.#join(round))
    const assignments = members.map(({ memberId, metadata }) => ({ memberId, assignment: metadata }))
    const request = { groupId: this.#groupId, generationId, memberId: this.#memberId, assignments }
    succeeded(await this.connection.call(API_KEY.SYNC_GROUP, 3, request))
  }

  /**
   * Sends JoinGroup with new metadata in each round, to force a rebalance. With unchanged metadata, only the group
   * leader could trigger a rebalance.
   */
  #join(round: number) {
    return this.connection.call(API_KEY.JOIN_GROUP, 5, {
      groupId: this.#groupId,
      sessionTimeoutMs: TIMEOUT_MS,
      rebalanceTimeoutMs: TIMEOUT_MS,
      memberId: this.#memberId,
      protocolType: 'bench',
      protocols: [{ name: 'bench', metadata: Buffer.alloc(METADATA_BYTES, round) }],
    })
  }
}

function succeeded<Response extends { errorCode: number }>(response: Response): Response {
  if (response.errorCode !== ErrorCode.NONE) throw new Error(`the rebalance failed: ${errorName(response.errorCode)}`)
  return response
}
