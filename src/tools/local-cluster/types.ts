// These types are published with the package, so this file must not import the broker's implementation.

import type { Duration } from '../../base/temporal.ts'

export interface WaitOptions {
  /** How long to wait, in milliseconds. The default is the option `waitTimeoutMs`, or 10,000. */
  readonly timeoutMs?: Duration
  /** Ends the wait, which then rejects with the reason of the signal. */
  readonly signal?: AbortSignal | undefined
}

export interface ProducedRecord {
  readonly partition: number
  readonly offset: number
}

/** The state and the members of a consumer group. */
export interface GroupState {
  readonly groupId: string
  readonly state: string
  readonly members: readonly { readonly memberId: string; readonly clientId: string }[]
}
