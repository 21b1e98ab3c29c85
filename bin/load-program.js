// Runs the bundled program, from the bytecode that the build has stored if that is of this version of Node (ADR 1).
const { existsSync, readFileSync } = require('node:fs')
const { createRequire } = require('node:module')
const { join } = require('node:path')
const { Script } = require('node:vm')

const filename = join(__dirname, '../dist/program/main.js')
const cacheFile = join(__dirname, `../dist/program/${process.version}-${process.platform}-${process.arch}.cache`)

/** A function of its own, so that the bytes of the cache are garbage before the program runs. */
function compile() {
  const cachedData = existsSync(cacheFile) ? readFileSync(cacheFile) : undefined
  // The bundle is ASCII, which needs no decoding.
  return new Script(readFileSync(filename, 'latin1'), { filename, cachedData })
}

/** Returns the script, whose `createCachedData` has the bytecode of all functions that have run so far. */
function loadProgram() {
  if (!existsSync(filename)) {
    process.stderr.write('odradek is not built yet: run `npm ci && npm run build`, or `npm start`, which does both.\n')
    process.exit(1)
  }
  // An error here means that stderr was closed, for example by a pipe. It must not crash the broker.
  process.stderr.on('error', () => {})
  const script = compile()
  script.runInThisContext()(createRequire(filename), filename)
  return script
}

module.exports = { cacheFile, loadProgram }
