// This file sends bytes from a file to a non-blocking socket with Linux's sendfile(2) (ADR 21).
import fs from 'node:fs'
import { callLibc, callLibcOnThread, hasLibc, type Signature } from './libc.ts'

const FCNTL: Signature = ['fcntl', 'int', 'int', 'int', 'int']
const SENDFILE: Signature = ['sendfile', 'long', 'int', 'int', 'buffer', 'long']
const F_DUPFD_CLOEXEC = 1030
/**
 * The errno values EPERM, EINVAL and ENOSYS. They mean that a sandbox or a file system does not allow sendfile at all.
 */
const REFUSALS = [1, 22, 38]

let isRefused = false

/** Returns whether this process can call sendfile. The first call loads the native addon of the ffi-rs package. */
export const hasSendfile = (): boolean => !isRefused && hasLibc()

/**
 * Calls sendfile on Node's thread pool, where it may block while it reads pages that are not cached. The file must stay
 * open until the promise resolves; the socket may be closed at any time.
 *
 * @returns the number of bytes sent, which is below `length` if the socket is full or if anything has failed
 */
export async function sendfile(socketFd: number, fileFd: number, position: number, length: number): Promise<number> {
  if (!hasSendfile()) return 0
  // Give sendfile a duplicate of the socket's descriptor. Node closes a broken socket at once, and a new connection can
  // then reuse the descriptor number. Without the duplicate, sendfile could write to that new connection.
  const duplicate = callLibc(FCNTL, socketFd, F_DUPFD_CLOEXEC, 0)
  if (duplicate < 0) return 0
  try {
    const offset = offsetOf(position)
    const { value, errnoCode } = await callLibcOnThread(SENDFILE, duplicate, fileFd, offset, length)
    if (value < 0 && REFUSALS.includes(errnoCode)) isRefused = true
    // sendfile has advanced `offset` by the number of bytes sent. Reading the buffer here also keeps it from being
    // garbage-collected during the call.
    return Number(offset.readBigInt64LE()) - position
  } finally {
    fs.closeSync(duplicate)
  }
}

/**
 * Calls sendfile on this thread, for bytes that are in the page cache. Returns the number of bytes sent, or -1 if the
 * call fails.
 */
export const sendfileSync = (socketFd: number, fileFd: number, position: number, length: number): number =>
  callLibc(SENDFILE, socketFd, fileFd, offsetOf(position), length)

function offsetOf(position: number): Buffer {
  const offset = Buffer.allocUnsafe(8)
  offset.writeBigInt64LE(BigInt(position))
  return offset
}
