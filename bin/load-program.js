// Runs the bundled program, from stored bytecode if there is some for this bundle and this version of Node (ADR 1).
const { existsSync, readFileSync, renameSync, rmSync, writeFileSync } = require('node:fs')
const { createRequire } = require('node:module')
const { join } = require('node:path')
const { Script } = require('node:vm')
const { crc32 } = require('node:zlib')

const filename = join(__dirname, '../dist/program/main.js')
/** Holds the CRC-32 of the bundle and the bytecode, then the bytecode. V8 checks only the length of the source. */
const cacheFile = join(__dirname, `../dist/program/${process.version}-${process.platform}-${process.arch}.cache`)
const CHECKSUM_BYTES = 4
/** Deno and Bun report a version of Node, but have other bytecode. */
const hasBytecode = !('deno' in process.versions || 'bun' in process.versions)
/** A broker is ready by then, and V8 has not yet dropped the bytecode of its start. */
const STORE_AFTER_MS = 2000

let bundleChecksum = 0

function readCache() {
  try {
    const bytes = readFileSync(cacheFile)
    const bytecode = bytes.subarray(CHECKSUM_BYTES)
    return bytes.readUInt32BE() === crc32(bytecode, bundleChecksum) ? bytecode : undefined
  } catch {
    return undefined
  }
}

/** Stores the bytecode of all functions that have run so far. Throws if the folder is read-only. */
function storeCache(script) {
  const temporary = `${cacheFile}.${process.pid}`
  try {
    writeFileSync(temporary, '')
    const bytecode = script.createCachedData()
    const checksum = Buffer.alloc(CHECKSUM_BYTES)
    checksum.writeUInt32BE(crc32(bytecode, bundleChecksum))
    writeFileSync(temporary, Buffer.concat([checksum, bytecode]))
    renameSync(temporary, cacheFile)
  } finally {
    rmSync(temporary, { force: true })
  }
}

/** Lets the first broker of an installation store the cache. Other commands run too little of the program. */
function storeCacheLater(script) {
  const [command = 'start', ...options] = process.argv.slice(2)
  const isBroker = command === 'start' || command.startsWith('-')
  if (!isBroker || [command, ...options].some((word) => /^(-h|--help|--version|--get-yargs.*)$/.test(word))) return
  const store = (exitCode) => {
    process.off('exit', store)
    try {
      if (!exitCode) storeCache(script)
    } catch {
      // Without a cache the program only starts slower.
    }
  }
  process.on('exit', store)
  setTimeout(store, STORE_AFTER_MS).unref()
}

/** A function of its own, so that the bytes of the files are garbage before the program runs. */
function compile() {
  // The bundle is ASCII, which needs no decoding.
  const source = readFileSync(filename)
  if (!hasBytecode) return new Script(source.toString('latin1'), { filename })
  bundleChecksum = crc32(source)
  const cachedData = readCache()
  const script = new Script(source.toString('latin1'), { filename, cachedData })
  if (cachedData === undefined) storeCacheLater(script)
  return script
}

/** Runs the program, and returns its script. */
function loadProgram() {
  if (!existsSync(filename)) {
    process.stderr.write(
      'odradek is not built. In a clone, run `npm start`. In another project, install the tarball that ' +
        '`npm run release` makes in a clone: it needs no build.\n',
    )
    process.exit(1)
  }
  // An error here means that stderr was closed, for example by a pipe. It must not crash the broker.
  process.stderr.on('error', () => {})
  const script = compile()
  script.runInThisContext()(createRequire(filename), filename)
  return script
}

module.exports = { loadProgram, storeCache }
