import type { CheckedName } from '../faults/checked-name.ts'
import type { ApiName } from '../faults/names.ts'

/** A request that a broker has handled. */
export interface SeenRequest {
  readonly at: Date
  readonly clientId: string
  /** The name of the API, such as `Produce`. */
  readonly api: string
  readonly version: number
  readonly bytes: number
  /** The time that the broker took to prepare the response, in milliseconds. */
  readonly tookMs: number
  /**
   * The first error in the response, such as NOT_ENOUGH_REPLICAS. If the connection was closed instead, this is the
   * reason for closing it. Null if there was no error.
   */
  readonly error: string | null
}

export interface RequestFilter<Api extends string = string> {
  readonly clientId?: string
  readonly api?: CheckedName<Api, ApiName>
}
