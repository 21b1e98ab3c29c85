import { ErrorCode } from '../../../../protocol/errors.ts'
import type { Spender } from '../../../base/budgets/spenders.ts'
import type { CoordinatorLog } from '../../runtime/ports.ts'
import type { CoordinatorRuntime } from '../../runtime/runtime.ts'
import type { GroupConfig } from '../config.ts'
import type { Departures } from '../departures.ts'
import type { GroupEnvironment } from '../environment.ts'
import type { GroupShard } from '../group-shard.ts'
import type { GroupRequestContext, TopicDirectory } from '../ports.ts'
import type { GroupRecord } from '../records.ts'

/** The services that the group coordinator's request handlers use. */
export interface RequestDeps {
  readonly config: GroupConfig
  readonly runtime: CoordinatorRuntime<GroupShard, GroupRecord>
  readonly env: Omit<GroupEnvironment, 'timers'>
  readonly departures: Departures
  readonly log: CoordinatorLog
  readonly topics: TopicDirectory
  /** Returns the wall-clock time in milliseconds. */
  nowMs(): number
  partitionFor(groupId: string): number
}

/**
 * Returns NONE if the partition exists, and otherwise the error code for the client. The caller passes undefined as
 * `topic` if the request has an unknown topic id.
 */
export function refusalOf(topics: TopicDirectory, topic: string | undefined, partition: number): ErrorCode {
  if (topic === undefined) return ErrorCode.UNKNOWN_TOPIC_ID
  return hasPartition(topics, topic, partition) ? ErrorCode.NONE : ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
}

export const spenderOf = ({ clientId, clientHost }: Pick<GroupRequestContext, 'clientId' | 'clientHost'>): Spender => ({
  clientId,
  host: clientHost.slice(1),
})

export const hasPartition = (topics: TopicDirectory, topic: string, partition: number): boolean =>
  partition >= 0 && partition < topics.partitionCountOf(topic)
