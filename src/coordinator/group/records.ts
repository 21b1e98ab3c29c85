import type { Int64 } from '../../../protocol/records/integers.ts'
import type { ConsumerRecord } from './consumer/records.ts'
import type { ShareGroupRecord } from './share/records.ts'
import type { StreamsRecord } from './streams/records.ts'

/** Value of a GroupMetadata record. */
export interface StoredGroup {
  /** The protocol type, which is empty if the group has none. */
  readonly protocolType: string
  readonly generation: number
  readonly protocol: string | null
  readonly leader: string | null
  /** The time at which the group entered its current state, in milliseconds since 1970, or -1 if it is unknown. */
  readonly currentStateTimestamp: number
  readonly members: readonly {
    readonly memberId: string
    readonly groupInstanceId: string | null
    readonly clientId: string
    readonly clientHost: string
    /** The rebalance timeout in milliseconds, or -1 if it is unknown. */
    readonly rebalanceTimeout: number
    readonly sessionTimeout: number
    readonly subscription: Buffer
    readonly assignment: Buffer
  }[]
}

/** Value of an OffsetCommit record. */
export interface StoredOffset {
  readonly offset: Int64
  /** The leader epoch of the last consumed record, or -1 if it is unknown. */
  readonly leaderEpoch: number
  readonly metadata: string
  /** The time of the commit, in milliseconds since 1970. */
  readonly commitTimestamp: number
  /** When the offset expires, in milliseconds since 1970, or -1 if offsets.retention.minutes applies. */
  readonly expireTimestamp: number
  /**
   * The topic id. It is ZERO_UUID if the offset was stored in an older record version, which has only the topic name.
   */
  readonly topicId: string
}

export interface GroupMetadataRecord {
  readonly type: 'group'
  readonly groupId: string
  readonly value: StoredGroup | null
}

export interface OffsetRecord {
  readonly type: 'offset'
  readonly groupId: string
  readonly topic: string
  readonly partition: number
  readonly value: StoredOffset | null
}

export type GroupRecord = GroupMetadataRecord | OffsetRecord | ConsumerRecord | ShareGroupRecord | StreamsRecord
