import type { Flusher } from '../state/flusher.ts'
import type { LogState } from '../state/log-state.ts'
import type { Roller } from '../state/roll.ts'
import type { Examiner } from './repair/examiner.ts'
import type { LogTruncator } from './truncate/log-truncator.ts'
import type { Retention } from './truncate/retention.ts'

/** The parts of one log with which its operations work. */
export interface OperationParts {
  readonly log: LogState
  readonly roller: Roller
  readonly flusher: Flusher
  readonly truncator: LogTruncator
  readonly examiner: Examiner
  readonly retention: Retention
  /** False for the metadata log. */
  readonly hasProducers: boolean
  /** Called when `compactedTo` was lowered, which its checkpoint file must learn. */
  onUncompacted(): void
}
