import { ErrorCode, ProtocolError } from '../../protocol/errors.ts'
import { DiskError } from '../base/disk.ts'

/**
 * Returns the Kafka error code for an error that a log has thrown, and rethrows unexpected errors. A log throws a
 * DiskError when its disk fails. After that, every operation on the log throws a ProtocolError with
 * KAFKA_STORAGE_ERROR. Clients get that error code in both cases.
 */
export function errorCodeOf(error: unknown): ErrorCode {
  if (error instanceof ProtocolError) return error.code
  if (error instanceof DiskError) return ErrorCode.KAFKA_STORAGE_ERROR
  throw error
}
