import { ErrorCode, ProtocolError } from '../errors.ts'

/**
 * The maximum size of data that is decompressed into one buffer. This limit keeps a small compressed batch from
 * exhausting memory.
 */
export const MAX_DECOMPRESSED_BYTES = 128 * 1024 * 1024

/**
 * Returns the error for malformed compressed data. The error code is UNKNOWN_SERVER_ERROR, as in Apache Kafka, which
 * treats such data as an I/O error.
 */
export function undecodable(codec: string, reason: string, cause?: unknown): ProtocolError {
  return new ProtocolError(ErrorCode.UNKNOWN_SERVER_ERROR, `cannot decompress ${codec} data: ${reason}`, { cause })
}

/**
 * Returns the error for data that decompresses to more than `maxBytes`. The error code is MESSAGE_TOO_LARGE, which
 * makes the client split the batch and retry.
 */
export function tooLarge(codec: string, maxBytes: number): ProtocolError {
  return new ProtocolError(ErrorCode.MESSAGE_TOO_LARGE, `${codec} data decompresses to more than ${maxBytes} bytes`)
}

/** Returns the error for a codec whose package cannot be loaded, as on a platform without a prebuilt binary. */
export function unavailable(codec: string, packageName: string, cause: unknown): ProtocolError {
  const message = `${codec} compression needs the npm package ${packageName}, which cannot be loaded on this platform`
  return new ProtocolError(ErrorCode.UNSUPPORTED_COMPRESSION_TYPE, message, { cause })
}

/** Returns the error for a codec that the batch's record format version does not support. */
export function unsupported(message: string): ProtocolError {
  return new ProtocolError(ErrorCode.UNSUPPORTED_COMPRESSION_TYPE, message)
}

export function reasonOf(thrown: unknown): string {
  return thrown instanceof Error ? thrown.message : String(thrown)
}
