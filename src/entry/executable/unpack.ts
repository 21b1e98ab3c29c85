// The single executable contains the Odradek package. This module extracts the package into a directory. If the
// directory already holds a copy, only missing or damaged files are written.
import * as fs from 'node:fs'
import { dirname, join } from 'node:path'
import { crc32, inflateRawSync } from 'node:zlib'

/**
 * The name of the JSON asset that lists the files embedded in the executable. The files themselves are stored as
 * deflated assets, named by their paths.
 */
export const INDEX_ASSET = 'index.json'

export interface ProgramFile {
  /** The file's path, with forward slashes. It is relative to the directory into which the files are unpacked. */
  readonly path: string
  readonly size: number
  /** The CRC-32 of the uncompressed file. */
  readonly checksum: number
}

export interface ProgramIndex {
  /**
   * The name of the directory to unpack into. The name includes a hash of all files, so two builds never share a
   * directory.
   */
  readonly name: string
  readonly files: readonly ProgramFile[]
}

/**
 * Files are verified in chunks of this size. Reading whole files at startup would raise the memory use of an idle
 * broker.
 */
const CHUNK_BYTES = 128 * 1024

/**
 * Unpacks the embedded files into `directory`, skipping those that are already there with the right size and checksum.
 * Several processes can safely do this at once: they all write the same bytes, and a file gets its final name only when
 * it is complete.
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
      // Another process may have unpacked and loaded the same file meanwhile, and Windows cannot replace a file in use.
      // Ignore the error if the existing file has the correct content.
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
  // The pid alone would not make the name unique, so add the time. Several containers may share this cache directory,
  // and their processes often have the same pid.
  const temporary = `${target}.${process.pid}-${process.hrtime.bigint()}`
  try {
    fs.writeFileSync(temporary, content, { mode: 0o700, flag: 'wx' })
    fs.renameSync(temporary, target)
  } finally {
    fs.rmSync(temporary, { force: true })
  }
}

/** Makes a file executable. Throws if that is impossible, as on a Linux file system mounted with `noexec`. */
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
