// Loads the bundled library.
const { refusal } = require('./node-version.js')

if (refusal !== undefined) throw Object.assign(new Error(refusal), { stack: refusal })

const { existsSync } = require('node:fs')
const { join } = require('node:path')
const { runInThisContext } = require('node:vm')
const { hasBytecode } = require('./compile-cache.js')
const { linker } = require('./link.js')
const { FOLDER, fileOf, openBundles, storeLater } = require('./load-bundles.js')
const { findOwnContext } = require('./own-context.js')

const STARTS = ['startBroker', 'startCluster']
const LIBRARY = 'src/index.ts'
const RUNNERS = 'src/entry/runners/runners.ts'
/** The global timers may be fakes. */
const REAL_TIME = 'src/base/system/real-time.ts'

const loadLibrary = () => Object.defineProperty(loadWithCache() ?? loadWithRequire(), '__esModule', { value: true })

function loadWithCache() {
  // If the user's bundler has moved this code, the files are not found.
  if (!hasBytecode || !existsSync(fileOf('broker'))) return undefined
  const isMainContext = runInThisContext('Object') === Object
  const context = isMainContext ? undefined : findOwnContext()
  if (!isMainContext && context === undefined) return undefined
  const cachePrefix = join(FOLDER, context ? '../library-in-context' : '../library')
  return storingAfterUse(openBundles({ cachePrefix, context }))
}

/** The paths are written out, so that the user's bundler finds them. Jest would refuse a `require` that comes late. */
function loadWithRequire() {
  const bundles = { broker: require('../dist/program/broker.cjs'), features: require('../dist/program/features.cjs') }
  const link = linker((name) => bundles[name])
  return withFixtures(link('broker', LIBRARY), link)
}

/** Gives the files in dist/runners the fixtures of this copy of the library. */
function withFixtures(library, link) {
  const value = (name, runner) => link('features', RUNNERS).fixturesFor(name, library, runner)
  return Object.defineProperty(library, Symbol.for('odradek.fixtures'), { value })
}

/** Returns the library. Each stop stores the caches that are still missing, since test runners may kill their workers. */
function storingAfterUse({ link, compiled, storeCaches }) {
  const library = link('broker', LIBRARY)
  let store
  const storing = (start) => async (options) => {
    const started = await start(options)
    if (compiled.some(({ lacksCache }) => lacksCache)) store ??= storeLater(storeCaches, link('broker', REAL_TIME))
    const { stop } = started
    let stopped
    const stopAndStore = () => {
      stopped ??= stop().then(() => void (store ?? storeCaches)())
      return stopped
    }
    return Object.assign(started, { stop: stopAndStore, [Symbol.asyncDispose]: stopAndStore })
  }
  const starts = Object.fromEntries(STARTS.map((name) => [name, storing(library[name])]))
  return withFixtures({ ...library, ...starts }, link)
}

module.exports = { loadLibrary }
