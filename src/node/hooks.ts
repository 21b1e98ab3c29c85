import type { RequestLog } from '../api/activity/request-log.ts'
import type { InjectedFaults } from '../api/faults/faults.ts'
import type { JournalRecorder } from '../api/journal/recorder.ts'
import type { EarlyAcks } from '../api/observer/early-acks.ts'
import type { Facts } from '../api/witness/facts.ts'
import type { AdjustableTime } from '../base/adjustable-time.ts'
import type { GroupEvent } from '../coordinator/group/group-event.ts'
import type { RouteTable } from '../http/routes.ts'
import type { AppendListener, ClearedOffsetOf } from '../replica/types.ts'
import type { AdminOptions, openAdmin } from './metrics/admin-server.ts'

/** The interface of the node's HTTP server that serves metrics, the health check and the endpoints for tests. */
export type OpenAdmin = { readonly [Key in keyof Admin]: Admin[Key] }
type Admin = NonNullable<Awaited<ReturnType<typeof openAdmin>>>

/** The hooks through which tests observe a node and inject faults. `src/tools/controls` implements them. */
export interface NodeHooks {
  readonly faults: InjectedFaults
  readonly requests: RequestLog
  /**
   * The clock and timers used for record timestamps, transactions, retention, compaction, and the record locks of share
   * groups.
   */
  readonly time: AdjustableTime
  /**
   * The clock and timers of the group coordinator. They are separate from `time`, so that a test can advance the clock
   * for record timestamps and retention without expiring the sessions of group members.
   */
  readonly groupTime: AdjustableTime
  /**
   * Overrides how the node opens its HTTP server for metrics and health. Tests use this hook to keep that server open
   * while the node is down.
   */
  readonly openAdmin?: (options: AdminOptions) => Promise<OpenAdmin | undefined>
  /**
   * Tracks the records that were acknowledged before they were replicated. All nodes in a test share one tracker, so
   * that restarting a node does not erase what has been tracked.
   */
  readonly earlyAcks: EarlyAcks
  readonly onAppend: AppendListener
  readonly clearedOffsetOf: ClearedOffsetOf
  /** Tell the waits of a test whether consumers fetch and producers write. */
  readonly listeners: readonly Facts[]
  /** Returns the listener of a chaos run, while one records. */
  listener(): Facts | undefined
  onGroupEvent(event: GroupEvent): void
  /** Called at each start of a broker. */
  onJournal(nodeId: number, journal: JournalRecorder): void
  /**
   * Loads the HTTP routes through which a test controls the node. Each request must carry the given token, unless
   * `token` is null.
   */
  loadControls(token: string | null): Promise<RouteTable>
}
