import { ErrorCode } from '../../../protocol/errors.ts'
import type { Shortcuts } from '../../clients/shortcuts.ts'
import type { GroupSetting } from '../../metadata/group-config.ts'
import type { MemoryBudget } from '../runtime/memory-budget.ts'
import type { Outcome, ShardTimers } from '../runtime/ports.ts'
import type { GroupConfig } from './config.ts'
import type { LargeSearches } from './consumer/large-searches.ts'
import type { Expulsion, GroupEvent } from './group-event.ts'
import type { TopicDirectory } from './ports.ts'
import type { GroupRecord } from './records.ts'
import type { SilentMembers } from './silent-members.ts'

/**
 * The result of a group operation that has records to write but no response. This type is used by timers, which have no
 * client to answer, and by request handlers that answer separately through a `reply` callback.
 */
export type Decision = Outcome<GroupRecord, void>

export const NOTHING: Decision = { records: [], response: undefined }

/** The settings and services that operations on groups use. */
export interface GroupEnvironment {
  readonly config: GroupConfig
  readonly timers: ShardTimers<GroupRecord>
  readonly topics: TopicDirectory
  readonly shortcuts: Shortcuts
  readonly budget: MemoryBudget
  /** Names of the assignors for consumer groups; the first is the default. */
  readonly assignors: readonly string[]
  /** Counters for metrics. They count from the time at which this node started. */
  readonly counters: {
    consumerRebalances: number
    shareRebalances: number
    streamsRebalances: number
    topicCreations: number
  }
  /** Makes the groups on this node take turns when they match topic names against large regular expressions. */
  readonly largeSearches: LargeSearches
  /**
   * Returns the value of a config for this group. If the group does not override the config, returns the broker's
   * default.
   */
  setting(groupId: string, name: GroupSetting): number
  /** Returns the wall-clock time in milliseconds, for the timestamps in records. */
  nowMs(): number
  /** Returns a random UUID in Java's format, with dashes. */
  uuid(): string
  /** Returns a random UUID in Kafka's format, for a member of a consumer group. */
  memberId(): string
  /** Reports a group event. It is called whenever a member joins and whenever a group rebalances. */
  note(event: GroupEvent): void
  /** Reports that the coordinator removes a member that has not left. */
  expelled(expulsion: Expulsion): void
  readonly silent: Pick<SilentMembers, 'keep'>
}

/**
 * Returns `what`, followed by the client's reason for joining or leaving the group, if the client gave a reason
 * (KIP-800).
 */
export const withReason = (what: string, reason: string | null | undefined): string =>
  reason ? `${what} (${reason})` : what

/**
 * Returns the error message for a heartbeat that was refused because groups have reached their memory limit. Returns
 * undefined for other errors.
 */
export const messageOfRefusal = ({ budget }: Pick<GroupEnvironment, 'budget'>, code: ErrorCode): string | undefined =>
  code === ErrorCode.GROUP_MAX_SIZE_REACHED ? budget.message : undefined
