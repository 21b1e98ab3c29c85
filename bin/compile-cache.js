// Compiles a bundle, from stored bytecode if there is some for it and this version of Node (ADR 1).
const { readFileSync, renameSync, rmSync, writeFileSync } = require('node:fs')
const { Script } = require('node:vm')
const { crc32 } = require('node:zlib')

const CHECKSUM_BYTES = 4
/** Deno and Bun report a version of Node, but have other bytecode. */
const hasBytecode = !('deno' in process.versions || 'bun' in process.versions)

/** The file holds the CRC-32 of the bundle and the bytecode, then the bytecode. V8 checks only the length of the source. */
const cacheFileOf = (bundle) =>
  bundle.replace(/\.c?js$/, `-${process.version}-${process.platform}-${process.arch}.cache`)

function readCache(bundle, bundleChecksum) {
  try {
    const bytes = readFileSync(cacheFileOf(bundle))
    const bytecode = bytes.subarray(CHECKSUM_BYTES)
    return bytes.readUInt32BE() === crc32(bytecode, bundleChecksum) ? bytecode : undefined
  } catch {
    return undefined
  }
}

/** Stores the bytecode of all functions that have run so far. Returns false if it cannot, as in a read-only folder. */
function storeCache(bundle, bundleChecksum, script) {
  // Threads share a process id, and so do containers.
  const temporary = `${cacheFileOf(bundle)}.${process.hrtime.bigint()}`
  try {
    writeFileSync(temporary, '', { flag: 'wx' })
    try {
      const bytecode = script.createCachedData()
      const checksum = Buffer.alloc(CHECKSUM_BYTES)
      checksum.writeUInt32BE(crc32(bytecode, bundleChecksum))
      writeFileSync(temporary, Buffer.concat([checksum, bytecode]))
      renameSync(temporary, cacheFileOf(bundle))
    } finally {
      rmSync(temporary, { force: true })
    }
    return true
  } catch {
    return false
  }
}

/**
 * Returns the script, whether a cache should be stored, and a function that stores it.
 * @param wrap turns the text of the bundle into that of the script
 */
function compileBundle(filename, wrap = (text) => text) {
  const source = readFileSync(filename)
  const checksum = hasBytecode ? crc32(source) : 0
  const cachedData = hasBytecode ? readCache(filename, checksum) : undefined
  // The bundle is ASCII, which needs no decoding.
  const script = new Script(wrap(source.toString('latin1')), { filename, cachedData })
  const lacksCache = hasBytecode && cachedData === undefined
  return { script, lacksCache, storeCache: () => storeCache(filename, checksum, script) }
}

module.exports = { compileBundle, hasBytecode }
