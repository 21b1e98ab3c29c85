import type { ErrorCode } from '../../../../protocol/errors.ts'
import type { ShareKey, ShareStates } from '../../../../protocol/share/state.ts'

/** The calls that the coordinator of share groups makes to other brokers. */
export interface SharePorts {
  readonly states: Pick<ShareStates, 'initialize' | 'delete' | 'summarize'>
  /** Requests the high watermark of each partition from its leader. The results are in the order of `partitions`. */
  endOffsets(partitions: readonly ShareKey[]): Promise<{ errorCode: ErrorCode; offset: number }[]>
}
