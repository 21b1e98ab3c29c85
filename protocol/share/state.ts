import { ErrorCode, errorMessage } from '../errors.ts'

/**
 * The delivery states of a record in a share group (KIP-932). ACQUIRED is never stored. ARCHIVING means that the record
 * is being copied to a dead-letter topic (KIP-1191).
 */
export const DELIVERY_STATE = { AVAILABLE: 0, ACQUIRED: 1, ACKNOWLEDGED: 2, ARCHIVING: 3, ARCHIVED: 4 } as const

export const isDone = (state: number): boolean =>
  state === DELIVERY_STATE.ACKNOWLEDGED || state === DELIVERY_STATE.ARCHIVED

/**
 * The ways in which a member acknowledges an offset. GAP says that the offset has no record. RENEW extends the member's
 * lock on the record (KIP-1222).
 */
export const ACKNOWLEDGE_TYPE = { GAP: 0, ACCEPT: 1, RELEASE: 2, REJECT: 3, RENEW: 4 } as const

/**
 * The placeholder for the start offset of a share partition that has not been read yet. At the first read,
 * `share.auto.offset.reset` determines the real start offset.
 */
export const NO_START_OFFSET = -1

/** A share partition: a partition as one share group reads it. */
export interface ShareKey {
  readonly groupId: string
  readonly topicId: string
  readonly partition: number
}

/**
 * Returns the FindCoordinator key of a share partition. The hash of this key selects the partition of
 * `__share_group_state` that stores the share partition's state.
 */
export const coordinatorKey = ({ groupId, topicId, partition }: ShareKey): string =>
  `${groupId}:${topicId}:${partition}`

export interface OffsetRange {
  readonly firstOffset: number
  /** The last offset that belongs to the range. */
  readonly lastOffset: number
}

/** Searches sorted offset ranges, and returns the index of the first range that ends at or after `offset`. */
export function placeOf(ranges: readonly OffsetRange[], offset: number): number {
  let low = 0
  for (let high = ranges.length; low < high;) {
    const middle = (low + high) >>> 1
    if (ranges[middle]!.lastOffset < offset) low = middle + 1
    else high = middle
  }
  return low
}

export interface StateBatch extends OffsetRange {
  readonly deliveryState: number
  readonly deliveryCount: number
}

/** The progress of a share group in one partition. */
export interface Progress {
  /** All records below this offset are finished, and will not be delivered again. */
  readonly startOffset: number
  /**
   * The number of records at or above `startOffset` that will not be delivered again, or -1 if the number is unknown
   * (KIP-1226).
   */
  readonly deliveryCompleteCount: number
  readonly stateBatches: StateBatch[]
}

/** Maps each operation of the share coordinator to the fields that its request carries for one share partition. */
export interface StateRequests {
  initialize: { readonly stateEpoch: number; readonly startOffset: number }
  read: { readonly leaderEpoch: number }
  write: Progress & { readonly stateEpoch: number; readonly leaderEpoch: number }
  delete: object
  summarize: { readonly leaderEpoch: number }
}

/**
 * The share coordinator's result for one partition. This type serves all share state APIs, so a given response uses
 * only some of its fields.
 */
export interface StateResult extends Progress {
  readonly errorCode: ErrorCode
  readonly errorMessage: string | null
  readonly stateEpoch: number
  readonly leaderEpoch: number
}

/**
 * The operations of a share coordinator, which may be on this broker or on another one. Their promises never reject,
 * because errors are returned as results.
 */
export type ShareStates = {
  readonly [Name in keyof StateRequests]: (key: ShareKey, request: StateRequests[Name]) => Promise<StateResult>
}

/** Returns a result that has only an error code and a message. */
export const stateResult = (errorCode: ErrorCode, message = errorMessage(errorCode)): StateResult => ({
  errorCode,
  errorMessage: errorCode === ErrorCode.NONE ? null : message,
  stateEpoch: 0,
  leaderEpoch: 0,
  startOffset: 0,
  deliveryCompleteCount: -1,
  stateBatches: [],
})

/** The response to ReadShareGroupStateSummary for a share partition that has no stored state. */
export const NO_STATE: StateResult = { ...stateResult(ErrorCode.NONE), startOffset: NO_START_OFFSET }

/** The two share session epochs that open and close a session. */
export const SESSION_EPOCH = { OPEN: 0, CLOSE: -1 } as const

export type PartitionId = Omit<ShareKey, 'groupId'>

export const idOf = ({ topicId, partition }: PartitionId): string => `${topicId}:${partition}`
