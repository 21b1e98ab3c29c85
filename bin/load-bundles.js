// Loads the bundles as `require` would, but with the compile cache.
const Module = require('node:module')
const { join } = require('node:path')
const { runInThisContext } = require('node:vm')
const { compileBundle } = require('./compile-cache.js')
const { linker } = require('./link.js')

const FOLDER = join(__dirname, '../dist/program')
/** After this time a broker is ready, and V8 has not yet dropped the bytecode of the functions that ran at the start. */
const STORE_AFTER_MS = 2000

const fileOf = (bundle) => join(FOLDER, `${bundle}.cjs`)

/** In a context of node:vm, each read of a global calls into Node's C++ code, and V8 cannot optimize it. */
const LOCAL_GLOBALS =
  'const { Array, ArrayBuffer, BigInt, Boolean, Buffer, DataView, Error, Float64Array, Int32Array, JSON, Map, Math, ' +
  'Number, Object, Promise, Set, String, Symbol, Uint8Array, Uint32Array, WeakMap } = globalThis;'

/**
 * Returns a `require` that gets Node's modules past the test runner. They load at their first use, and Jest refuses a
 * `require` after a test file, when a broker may still be stopping. Packages do load through the runner, into its context.
 */
function requireInContext(filename) {
  const { getBuiltinModule } = runInThisContext('process')
  const load = Module.createRequire(filename)
  return (name) => (name === 'node:module' ? Module : (getBuiltinModule(name) ?? load(name)))
}

/**
 * Returns `link`, the results of `compileBundle`, and a function that takes these and stores the missing caches.
 * @param cachePrefix the path with which the names of the cache files begin
 * @param context the context of node:vm to run in, if that is not the main context
 */
function openBundles({ cachePrefix, context, isBroker = true }) {
  const compiled = []
  const load = (context ? requireInContext : Module.createRequire)(fileOf('broker'))
  const head = `(function (module, require, __filename) { ${context ? LOCAL_GLOBALS : ''}`
  const link = linker((bundle) => {
    const filename = fileOf(bundle)
    compiled.push(compileBundle(filename, { wrapper: [head, '})'], cachePrefix: `${cachePrefix}-${bundle}`, isBroker }))
    const { script } = compiled.at(-1)
    const define = context ? script.runInContext(context) : script.runInThisContext()
    const loaded = {}
    define(loaded, load, filename)
    return loaded.exports
  })
  const storeCaches = () => compiled.splice(0).every(({ lacksCache, storeCache }) => !lacksCache || storeCache())
  return { link, compiled, storeCaches }
}

/**
 * Stores the caches after a while, at a successful exit, or when the returned function is called. Storing takes
 * tens of milliseconds, and a later cache has more of the code that serves requests.
 */
function storeLater(storeCaches, { setTimeout, clearTimeout } = globalThis) {
  const store = (exitCode) => {
    process.off('exit', store)
    clearTimeout(timer)
    if (!exitCode) storeCaches()
  }
  const timer = setTimeout(store, STORE_AFTER_MS)
  timer.unref()
  process.on('exit', store)
  return () => store()
}

module.exports = { FOLDER, fileOf, openBundles, storeLater }
