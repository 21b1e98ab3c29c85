import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode, errorName } from '../../protocol/errors.ts'
import type { TestBroker, Wire } from './harness.ts'

/**
 * Sends FindCoordinator for a group, which makes the broker create __consumer_offsets. Then waits until the group
 * coordinator has finished loading.
 */
export async function coordinator(broker: TestBroker, groupId: string): Promise<void> {
  const { coordinators } = await broker.send(API_KEY.FIND_COORDINATOR, 4, { coordinatorKeys: [groupId] })
  const { errorCode } = coordinators[0]!
  if (errorCode !== 0) throw new Error(`the coordinator of ${groupId}: ${errorName(errorCode)}`)
  for (;;) {
    const { groups } = await broker.send(API_KEY.OFFSET_FETCH, 8, { groups: [{ groupId, topics: null }] })
    if (!LOADING.has(groups[0]!.errorCode)) return
  }
}

const LOADING: ReadonlySet<number> = new Set([ErrorCode.COORDINATOR_LOAD_IN_PROGRESS, ErrorCode.NOT_COORDINATOR])

export const JOIN = {
  sessionTimeoutMs: 60_000,
  rebalanceTimeoutMs: 60_000,
  memberId: '',
  protocolType: 'consumer',
  protocols: [{ name: 'range', metadata: Buffer.from('subscription') }],
}

export interface Member {
  memberId: string
  generationId: number
}

/** Joins a group as its only member and sends the assignment with SyncGroup, so that the group becomes stable. */
export async function joined(
  broker: TestBroker,
  groupId: string,
  wire: Wire = broker.wire,
  how: Partial<typeof JOIN> = {},
  assignment: Buffer = Buffer.from('all'),
): Promise<Member> {
  await coordinator(broker, groupId)
  const join = { ...JOIN, ...how, groupId }
  const first = await wire.send(API_KEY.JOIN_GROUP, 5, join)
  const answer = await wire.send(API_KEY.JOIN_GROUP, 5, { ...join, memberId: first.memberId })
  if (answer.errorCode !== 0) throw new Error(`joining ${groupId}: ${errorName(answer.errorCode)}`)
  const { memberId, generationId } = answer
  const synced = await wire.send(API_KEY.SYNC_GROUP, 3, {
    groupId,
    generationId,
    memberId,
    assignments: [{ memberId, assignment }],
  })
  if (synced.errorCode !== 0) throw new Error(`syncing ${groupId}: ${errorName(synced.errorCode)}`)
  return { memberId, generationId }
}
