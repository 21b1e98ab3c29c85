// Calls sendfile(2) of Linux through the prebuilt binary of ffi-rs, since Node does not offer the call (ADR 21).
import fs from 'node:fs'
import { createRequire } from 'node:module'
import { isMainThread } from 'node:worker_threads'
import { usesMusl } from './libc.ts'

interface Binding {
  open(library: { library: string; path: string }): void
  /** Calls a C function. */
  load(call: object): unknown
}

/** The numbers by which ffi-rs knows C types. */
const [INT, INT64, UINT64] = [1, 8, 12]
const POINTER_TO_8_BYTES = { ffiTypeTag: 997, type: 10, length: 8 }

const LIBC = { library: 'odradek-libc', freeResultMemory: false }
const FCNTL = { ...LIBC, funcName: 'fcntl', retType: INT, paramsType: [INT, INT, INT] }
const SENDFILE = { ...LIBC, funcName: 'sendfile', retType: INT64, paramsType: [INT, INT, POINTER_TO_8_BYTES, UINT64] }
const F_DUPFD_CLOEXEC = 1030
/** EPERM, EINVAL and ENOSYS, by which a sandbox or a file system refuses every call of sendfile. */
const REFUSALS = [1, 22, 38]

/** The binary of ffi-rs. It is undefined before the first use, and null if sendfile is not available. */
let binding: Binding | undefined | null

/** Returns whether this process can call sendfile. The first call loads the binary. */
export function hasSendfile(): boolean {
  if (binding === undefined) binding = loadBinding()
  return binding !== null
}

/**
 * Sends bytes of a file to a non-blocking socket. The call runs on Node's thread pool, because it blocks while it reads
 * pages that are not cached. The file must stay open until the promise resolves; the socket may be closed at any time.
 *
 * @returns the number of bytes sent, which is below `length` if the socket is full or if anything has failed
 */
export async function sendfile(socketFd: number, fileFd: number, position: number, length: number): Promise<number> {
  if (!hasSendfile()) return 0
  // Node closes a broken socket at once, and the next connection may get its number. So the thread uses a duplicate.
  const duplicate = binding!.load({ ...FCNTL, paramsValue: [socketFd, F_DUPFD_CLOEXEC, 0] }) as number
  if (duplicate < 0) return 0
  try {
    const offset = Buffer.alloc(8)
    offset.writeBigInt64LE(BigInt(position))
    const call = { ...SENDFILE, paramsValue: [duplicate, fileFd, offset, length], errno: true, runInNewThread: true }
    const { value, errnoCode } = (await binding!.load(call)) as { value: number; errnoCode: number }
    if (value < 0 && REFUSALS.includes(errnoCode)) binding = null
    // The kernel has advanced the offset. Reading it here also keeps the buffer alive for the duration of the call.
    return Number(offset.readBigInt64LE()) - position
  } finally {
    fs.closeSync(duplicate)
  }
}

/**
 * Loads the binary for this platform directly, because the loader of ffi-rs calls `process.report`, which blocks while
 * it looks up the host name of each socket's peer. That relies on internals, so package.json pins exact versions.
 */
function loadBinding(): Binding | null {
  // The binary has one unlocked table of libraries for all threads of the process.
  if (process.platform !== 'linux' || !isMainThread) return null
  if ('deno' in process.versions || 'bun' in process.versions) return null
  try {
    const name = `@yuuang/ffi-rs-linux-${process.arch}-${usesMusl() ? 'musl' : 'gnu'}`
    const loaded = createRequire(import.meta.url)(name) as Binding
    // The empty path stands for the libraries that the process has already loaded.
    loaded.open({ library: LIBC.library, path: '' })
    return loaded.load({ ...SENDFILE, paramsValue: [-1, -1, Buffer.alloc(8), 0] }) === -1 ? loaded : null
  } catch {
    return null
  }
}
