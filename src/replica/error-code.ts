import { ErrorCode, ProtocolError } from '../../protocol/errors.ts'
import { DiskError } from '../base/disk.ts'

/** Converts an error from a log into the Kafka error code for the client. Unexpected errors are rethrown. */
export function errorCodeOf(error: unknown): ErrorCode {
  if (error instanceof ProtocolError) return error.code
  if (error instanceof DiskError) return ErrorCode.KAFKA_STORAGE_ERROR
  throw error
}
