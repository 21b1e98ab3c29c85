import type { ErrorCode } from '../../protocol/errors.ts'
import type { ProduceResult } from '../replica/types.ts'

/** The result for a partition whose records are refused before the append. */
export const failed = (topic: string, topicId: string, partition: number, errorCode: ErrorCode): ProduceResult => ({
  topic,
  topicId,
  partition,
  errorCode,
  baseOffset: -1,
  logAppendTimeMs: -1,
  logStartOffset: -1,
  recordErrors: [],
  errorMessage: null,
})
