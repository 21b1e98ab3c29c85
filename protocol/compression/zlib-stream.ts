import type { Transform } from 'node:stream'

/**
 * The private API of a `node:zlib` stream. It allows synchronous work with a reused decoder or encoder (ADR 22). Node's
 * public synchronous functions create a new one and a buffer on every call, which about doubles the time for a 16 KiB
 * batch.
 */
export interface ZlibStream {
  readonly _handle: {
    writeSync(flush: number, from: Buffer, at: number, bytes: number, to: Buffer, toAt: number, room: number): void
  }
  /**
   * After `writeSync`, element 0 is the number of free bytes in the output buffer, and element 1 is the number of input
   * bytes that were not consumed.
   */
  readonly _writeState: Uint32Array
  /** True once the stream is unusable, as it is after damaged input. */
  readonly destroyed: boolean
  reset(): void
  destroy(): void
}

/** Prepares a stream for synchronous use. Its error events are ignored, since the caller checks `destroyed` instead. */
export const zlibStream = (stream: Transform): ZlibStream => stream.on('error', () => {}) as unknown as ZlibStream
