import type { IncomingMessage } from 'node:http'
import type { RequestLog } from '../api/activity/request-log.ts'
import type { InjectedFaults } from '../api/faults/faults.ts'
import type { AdjustableTime } from '../base/adjustable-time.ts'
import type { GroupEvent } from '../coordinator/group/ports.ts'

export interface JsonResponse {
  readonly status: number
  readonly json: unknown
}

/** Answers an HTTP request for the test controls. Returns undefined for a path that the controls do not have. */
export type ControlsHandler = (request: IncomingMessage) => Promise<JsonResponse | undefined>

/** The places where tests observe and disturb a node. `src/instruments` implements them. */
export interface NodeHooks {
  readonly faults: InjectedFaults
  readonly requests: RequestLog
  /** Time of records, groups, transactions, retention and compaction. */
  readonly time: AdjustableTime
  onGroupEvent(event: GroupEvent): void
  /** @param token required in each request unless null */
  loadControlsHandler(token: string | null): Promise<ControlsHandler>
}
