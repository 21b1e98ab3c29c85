import { createRequire } from 'node:module'
import { unavailable } from './failures.ts'

/**
 * A function that loads an npm package by name. Codec packages are loaded only when first needed, because native code
 * costs start-up time and memory.
 */
export type PackageLoader = (packageName: string) => unknown

/** An npm package that could not be loaded, for example because it has no prebuilt binary for this platform. */
export interface MissingPackage {
  readonly codec: string
  readonly packageName: string
  /** The name of the WebAssembly package that replaces the missing package, or undefined if there is none. */
  readonly fallback: string | undefined
}

const require = createRequire(import.meta.url)
let load: PackageLoader = require
const loaded = new Map<string, unknown>()
const missing: MissingPackage[] = []

/** The packages that this process has needed and could not load. Each is listed once. */
export const missingPackages: readonly MissingPackage[] = missing

/** Lets a test simulate missing packages. Returns a function that restores the default loader. */
export function withPackageLoader(loader: PackageLoader): () => void {
  const use = (next: PackageLoader) => {
    load = next
    loaded.clear()
    missing.length = 0
  }
  use(loader)
  return () => use(require)
}

/**
 * A WebAssembly package that replaces a missing native package, together with an adapter that provides the native
 * package's API.
 */
interface Fallback<T> {
  readonly packageName: string
  adapt(exports: never): T
}

/**
 * Loads a codec's npm package, or its fallback if the package is missing. Throws a ProtocolError with
 * UNSUPPORTED_COMPRESSION_TYPE if neither can be loaded.
 */
export function loadPackage<T>(codec: string, packageName: string, fallback?: Fallback<T>): T {
  let found = loaded.get(packageName) as T | undefined
  if (found !== undefined) return found
  try {
    found = load(packageName) as T
  } catch (cause) {
    if (fallback === undefined) throw failedToLoad(codec, packageName, cause)
    try {
      found = fallback.adapt(load(fallback.packageName) as never)
    } catch {
      throw failedToLoad(codec, packageName, cause)
    }
    missing.push({ codec, packageName, fallback: fallback.packageName })
  }
  loaded.set(packageName, found)
  return found
}

/**
 * Called when a codec's npm package could not be loaded. Adds the package to `missingPackages`, and returns the error
 * to send to the client.
 */
export function failedToLoad(codec: string, packageName: string, cause: unknown): Error {
  if (!missing.some((one) => one.packageName === packageName)) missing.push({ codec, packageName, fallback: undefined })
  return unavailable(codec, packageName, cause)
}

/** Returns the path of a package's entry file. */
export function resolvePackage(packageName: string): string {
  return require.resolve(packageName)
}

/**
 * Reads a source file of an npm package. The file is code rather than broker data, so this function bypasses the
 * broker's disk abstraction, just as `import` does.
 */
export function readPackageFile(path: string): Buffer {
  return process.getBuiltinModule('node:fs').readFileSync(path)
}

/** Returns a Buffer that shares the memory of `bytes`. */
export const asBuffer = (bytes: Uint8Array): Buffer => Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
