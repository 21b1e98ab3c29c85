import type { RequestLog } from '../api/activity/request-log.ts'
import type { InjectedFaults } from '../api/faults/faults.ts'
import type { AdjustableTime } from '../base/adjustable-time.ts'
import type { GroupEvent } from '../coordinator/group/ports.ts'
import type { RouteTable } from '../http/routes.ts'
import type { AdminOptions, openAdmin } from './metrics/admin-server.ts'

/** What a node needs of its open server for metrics, health and controls. */
export type OpenAdmin = { readonly [Key in keyof Admin]: Admin[Key] }
type Admin = NonNullable<Awaited<ReturnType<typeof openAdmin>>>

/** The places where tests observe and disturb a node. `src/instruments` implements them. */
export interface NodeHooks {
  readonly faults: InjectedFaults
  readonly requests: RequestLog
  /** Time of records, transactions, record locks, retention and compaction. */
  readonly time: AdjustableTime
  /** Time of groups: the same wall clock, with timers that a test can leave out when it sets the clock forward. */
  readonly groupTime: AdjustableTime
  /** Replaces `openAdmin`, for a server that outlives the node. */
  readonly openAdmin?: (options: AdminOptions) => Promise<OpenAdmin | undefined>
  onGroupEvent(event: GroupEvent): void
  /** @param token required in each request unless null */
  loadControls(token: string | null): Promise<RouteTable>
}
