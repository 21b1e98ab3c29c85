// Loads the bundled library.
const { existsSync } = require('node:fs')
const { createRequire } = require('node:module')
const { join } = require('node:path')
const { runInThisContext } = require('node:vm')
const { compileBundle, hasBytecode } = require('./compile-cache.js')

const filename = join(__dirname, '../dist/library.cjs')
const STARTS = ['startBroker', 'startCluster']
/** After a longer time, V8 may have dropped the bytecode of the functions that ran only at the start. */
const STORE_AGAIN_WITHIN_SECONDS = 5

/**
 * Jest runs modules in a context of its own. A script from the cache would run outside that context, with other classes
 * for arrays and errors. If the user's bundler has moved this code, the library is not found at `filename`.
 */
const canUseCache = () => hasBytecode && runInThisContext('Object') === Object && existsSync(filename)

function loadLibrary() {
  if (!canUseCache()) return require('../dist/library.cjs')
  const wrap = (text) => `(function (module, require, __filename) { ${text}\n})`
  const { script, lacksCache, storeCache } = compileBundle(filename, wrap)
  const bundle = {}
  script.runInThisContext()(bundle, createRequire(filename), filename)
  return lacksCache ? storingAfterFirstStart(bundle.exports, storeCache) : bundle.exports
}

/**
 * Stores the cache after the first start, because test runners may kill their workers before the process ends. If the
 * first stop follows soon, it stores the cache again, which then also has the code that served the test's requests.
 */
function storingAfterFirstStart(library, storeCache) {
  let isFirst = true
  const storing = (start) => async (options) => {
    const started = await start(options)
    if (!isFirst) return started
    isFirst = false
    storeCache()
    const { stop } = started
    const untilSeconds = process.uptime() + STORE_AGAIN_WITHIN_SECONDS
    let stopped
    const stopAndStore = () => {
      stopped ??= stop().then(() => {
        if (process.uptime() < untilSeconds) storeCache()
      })
      return stopped
    }
    return Object.assign(started, { stop: stopAndStore, [Symbol.asyncDispose]: stopAndStore })
  }
  const starts = Object.fromEntries(STARTS.map((name) => [name, storing(library[name])]))
  return Object.defineProperty({ ...library, ...starts }, '__esModule', { value: true })
}

module.exports = { loadLibrary }
