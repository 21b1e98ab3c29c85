import { ErrorCode, errorName, ProtocolError } from '../../protocol/errors.ts'
import { DiskError } from '../base/disk.ts'
import { ObjectStoreError, type StoreFailure } from '../base/object-store.ts'
import { SegmentChanged } from '../log/operations/scrub/segment-scrub.ts'

/** Returns an error that clients retry. */
export const unavailable = (reason: string, cause?: unknown): ProtocolError =>
  new ProtocolError(ErrorCode.KAFKA_STORAGE_ERROR, reason, { cause })

/** Returns an error that no repetition will overcome. */
export const refusal = (reason: string): ObjectStoreError => new ObjectStoreError('refused', reason)

export function check(errorCode: number, partitionName: string): void {
  if (errorCode !== ErrorCode.NONE) throw unavailable(`the leader of ${partitionName} answers ${errorName(errorCode)}`)
}

/** Returns false for an error that only a bug explains. */
export const isFailure = (error: unknown): error is Error =>
  [ProtocolError, ObjectStoreError, DiskError, SegmentChanged].some((kind) => error instanceof kind)

export const isLoss = (error: unknown): error is ObjectStoreError & { code: 'missing' | 'damaged' } =>
  error instanceof ObjectStoreError && (error.code === 'missing' || error.code === 'damaged')

export async function unlessLost<T>(read: Promise<T> | undefined): Promise<T | undefined> {
  try {
    return await read
  } catch (error) {
    if (!isLoss(error)) throw error
    return undefined
  }
}

/** Apache Kafka answers UNKNOWN_SERVER_ERROR to all of them, at which some clients stop for good. */
const CODES: Partial<Record<StoreFailure, ErrorCode>> = {
  unavailable: ErrorCode.KAFKA_STORAGE_ERROR,
  closed: ErrorCode.KAFKA_STORAGE_ERROR,
  damaged: ErrorCode.CORRUPT_MESSAGE,
}

/** No failure becomes OFFSET_OUT_OF_RANGE, at which a consumer would skip records. */
export const forClient = (error: unknown): unknown =>
  error instanceof ObjectStoreError
    ? new ProtocolError(CODES[error.code] ?? ErrorCode.UNKNOWN_SERVER_ERROR, error.message, { cause: error })
    : error
