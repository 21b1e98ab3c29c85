import type { Int64 } from '../../../protocol/records/integers.ts'
import type { ConsumerRecord } from './consumer/records.ts'
import type { ShareGroupRecord } from './share/records.ts'
import type { StreamsRecord } from './streams/records.ts'

/** Value of a GroupMetadata record. */
export interface StoredGroup {
  /** '' if none. */
  readonly protocolType: string
  readonly generation: number
  readonly protocol: string | null
  readonly leader: string | null
  /** Wall clock in ms; -1 if unknown. */
  readonly currentStateTimestamp: number
  readonly members: readonly {
    readonly memberId: string
    readonly groupInstanceId: string | null
    readonly clientId: string
    readonly clientHost: string
    /** In ms; -1 if unknown. */
    readonly rebalanceTimeout: number
    readonly sessionTimeout: number
    readonly subscription: Buffer
    readonly assignment: Buffer
  }[]
}

/** Value of an OffsetCommit record. */
export interface StoredOffset {
  readonly offset: Int64
  /** -1 if unknown. */
  readonly leaderEpoch: number
  readonly metadata: string
  /** Wall clock in ms. */
  readonly commitTimestamp: number
  /** Wall clock in ms; -1 if offsets.retention.minutes applies. */
  readonly expireTimestamp: number
  /** ZERO_UUID if an earlier release committed it by name. */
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
