// The single executable contains the Odradek package. This module extracts the package into a directory. If the
// directory already holds a copy, only missing or damaged files are written.
import * as fs from 'node:fs'
import { dirname, join } from 'node:path'
import { crc32, inflateRawSync } from 'node:zlib'

/** The name of the asset that holds the `ProgramIndex` as JSON. Each other asset is a deflated file, named by its path. */
export const INDEX_ASSET = 'index.json'

export interface ProgramFile {
  /** The file's path, with forward slashes. It is relative to the directory into which the files are unpacked. */
  readonly path: string
  readonly size: number
  /** The CRC-32 of the uncompressed file. */
  readonly checksum: number
}

export interface ProgramIndex {
  /** The name of the directory to unpack into. It contains a hash of all files, so two builds never share a directory. */
  readonly name: string
  readonly files: readonly ProgramFile[]
}

/**
 * Files are verified in chunks of this size. Reading whole files at startup would raise the memory use of an idle
 * broker.
 */
const CHUNK_BYTES = 128 * 1024

/**
 * Unpacks each embedded file that is missing on disk, or whose size or checksum differs from its entry in the
 * `ProgramIndex`. Several processes may do that at once, because a file gets its final name only when it is complete,
 * and all processes write the same bytes.
 *
 * @param compressed returns the deflated content of a file
 * @throws if the directory cannot be written, or its file system does not allow native code to run
 */
export function unpack(
  directory: string,
  files: readonly ProgramFile[],
  compressed: (path: string) => Uint8Array,
): void {
  const chunk = Buffer.allocUnsafe(CHUNK_BYTES)
  for (const file of files) {
    const target = join(directory, file.path)
    if (isIntact(target, file, chunk)) continue
    try {
      replace(target, inflateRawSync(compressed(file.path)))
    } catch (error) {
      // Windows cannot replace a file that another process has just written and loaded. The error does not matter if
      // the existing file is intact.
      if (!isIntact(target, file, chunk)) throw error
    }
  }
  const native = files.find(({ path }) => path.endsWith('.node'))
  if (native !== undefined) ensureExecutable(join(directory, native.path))
}

function isIntact(target: string, { size, checksum }: ProgramFile, chunk: Buffer): boolean {
  let descriptor: number | undefined
  try {
    descriptor = fs.openSync(target, 'r')
    let position = 0
    let found = 0
    while (position <= size) {
      const bytes = fs.readSync(descriptor, chunk, 0, chunk.length, position)
      if (bytes === 0) break
      found = crc32(chunk.subarray(0, bytes), found)
      position += bytes
    }
    return position === size && found === checksum
  } catch {
    return false
  } finally {
    if (descriptor !== undefined) fs.closeSync(descriptor)
  }
}

function replace(target: string, content: Uint8Array): void {
  fs.mkdirSync(dirname(target), { recursive: true, mode: 0o700 })
  // The temporary name includes the time as well as the process id, since processes in containers that share a cache
  // often have the same id.
  const temporary = `${target}.${process.pid}-${process.hrtime.bigint()}`
  try {
    fs.writeFileSync(temporary, content, { mode: 0o700, flag: 'wx' })
    fs.renameSync(temporary, target)
  } finally {
    fs.rmSync(temporary, { force: true })
  }
}

/**
 * Gives a file the execute permission if the file cannot be executed. Throws if the file still cannot be executed
 * afterwards, as happens on a Linux file system that is mounted with `noexec`.
 */
function ensureExecutable(file: string): void {
  const mayExecute = () => {
    try {
      fs.accessSync(file, fs.constants.X_OK)
      return true
    } catch {
      return false
    }
  }
  if (mayExecute()) return
  // Restore the execute permission, which the file may have lost when a CI cache was archived and extracted.
  fs.chmodSync(file, 0o700)
  if (!mayExecute()) throw new Error('files may not be executed there (noexec)')
}
