// This file calls functions of Linux's C library that Node does not offer. It uses the prebuilt native addon of the
// package ffi-rs (ADR 21).
import fs from 'node:fs'
import { createRequire } from 'node:module'
import { isMainThread } from 'node:worker_threads'
import { isNode } from './runtime.ts'

interface Binding {
  open(library: { library: string; path: string }): void
  /**
   * Despite its name, this method of ffi-rs calls a C function. `call` holds the function's name, types and arguments.
   */
  load(call: object): unknown
}

/** Maps C types to the numeric type codes of the foreign function library ffi-rs. `long` is also used for pointers. */
const TYPES = { int: 1, long: 8, buffer: 10 }
const ARRAY_TAG = 997
const LIBRARY = 'odradek-libc'

/** The name of a C function, the type of its result, and the types of its arguments. */
export type Signature = readonly [name: string, result: 'int' | 'long', ...args: (keyof typeof TYPES)[]]
type Argument = number | Buffer

/**
 * The native addon of the package ffi-rs, which calls C functions. It is undefined before the first use, and null if it
 * is not available.
 */
let binding: Binding | undefined | null

/** Returns whether this process can call the C library. The first call loads the native addon of the ffi-rs package. */
export function hasLibc(): boolean {
  if (binding === undefined) binding = loadBinding()
  return binding !== null
}

/** Calls a C function on this thread. `hasLibc` must have returned true. */
export const callLibc = (signature: Signature, ...args: Argument[]): number =>
  binding!.load(describe(signature, args, false)) as number

/**
 * Calls a C function on Node's thread pool. The caller must keep a reference to each buffer argument until the promise
 * has resolved, so that the buffer is not garbage-collected.
 */
export const callLibcOnThread = (signature: Signature, ...args: Argument[]) =>
  binding!.load(describe(signature, args, true)) as Promise<{ value: number; errnoCode: number }>

function describe([funcName, result, ...types]: Signature, args: Argument[], isOnThread: boolean): object {
  const paramsType = args.map((arg, place) => {
    const type = TYPES[types[place]!]
    return typeof arg === 'number' ? type : { ffiTypeTag: ARRAY_TAG, type, length: arg.length }
  })
  return {
    library: LIBRARY,
    funcName,
    retType: TYPES[result],
    paramsType,
    paramsValue: args,
    errno: isOnThread,
    runInNewThread: isOnThread,
    freeResultMemory: false,
  }
}

/** Returns whether this process runs with musl, as on Alpine Linux. Throws on Linux if /proc is not mounted. */
export const usesMusl = (): boolean =>
  process.platform === 'linux' && fs.readFileSync('/proc/self/maps', 'latin1').includes('/ld-musl-')

/**
 * Loads the native addon of ffi-rs directly, bypassing the package's loader. That loader calls `process.report`, which
 * blocks while it looks up the host name of each socket's peer. Bypassing the loader relies on the package's internals,
 * so package.json pins exact versions.
 */
function loadBinding(): Binding | null {
  // Worker threads must not load ffi-rs. The addon has one table of opened libraries for the whole process, and that
  // table is not thread-safe.
  if (process.platform !== 'linux' || !isMainThread) return null
  if (!isNode()) return null
  try {
    const name = `@yuuang/ffi-rs-linux-${process.arch}-${usesMusl() ? 'musl' : 'gnu'}`
    const loaded = createRequire(import.meta.url)(name) as Binding
    // The empty path stands for the libraries that the process has already loaded.
    loaded.open({ library: LIBRARY, path: '' })
    return loaded.load(describe(['getpid', 'int'], [], false)) === process.pid ? loaded : null
  } catch {
    return null
  }
}
