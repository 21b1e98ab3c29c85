// Bundles the program and the library, which start much faster from one file than from hundreds.
import { isAscii } from 'node:buffer'
import { spawnSync } from 'node:child_process'
import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { build } from 'esbuild'
import { bundlePage } from './bundle-page.js'
import { isFresh } from './freshness.js'
import { lazyBuiltins } from './lazy-builtins.js'
import { LAZY_PACKAGES, lazyPackages, loadersOf } from './lazy-packages.js'
import { licensesOf } from './licenses.js'
import { copyLockBinaries } from './lock-binaries.js'
import { FEATURES_FILE, splitProgram } from './split-program.js'

const shared = {
  bundle: true,
  platform: 'node',
  target: 'node20',
  format: 'cjs',
  define: { 'import.meta.url': 'bundleUrl' },
  // The `dependencies` are native or WebAssembly packages, which load files of their own. All other packages are bundled.
  external: Object.keys(JSON.parse(readFileSync('package.json', 'utf8')).dependencies),
  alias: { 'string-width': './scripts/text-width.js' },
  // Minifying halves the source that each start parses. Names are kept, so that stack traces stay readable.
  minifyWhitespace: true,
  minifySyntax: true,
  // Lines are kept short, because Node.js prints the whole source line of an uncaught error.
  lineLimit: 160,
  legalComments: 'none',
  logLevel: 'warning',
  metafile: true,
}
const bundleUrl = "const bundleUrl = require('node:url').pathToFileURL(__filename).href;"

/** Bundles the compiled files, unless the bundles are up to date. */
export async function bundle() {
  if (isFresh('dist/index.mjs')) return
  rmSync('dist/program', { recursive: true, force: true })
  const results = await Promise.all([
    ...bundleProgram(await splitProgram()),
    bundleLibrary(),
    bundlePage(),
    bundleThread('schema', 'dist/src/node/registry/schema-thread-main.js'),
    bundleThread('console', 'dist/src/tools/console/thread/main.js'),
    ...Object.entries(LAZY_PACKAGES).map(([file, names]) => bundlePackages(file, names)),
  ])
  copyLockBinaries('dist/program/packages')
  writeFileSync('dist/program/THIRD-PARTY-LICENSES.txt', licensesOf(results.map(({ metafile }) => metafile)))
  ensureAscii('dist/program/main.js')
  ensureAscii('dist/library.cjs')
  storeCompileCache()
  writeLibraryEntries()
}

function ensureAscii(bundle) {
  if (!isAscii(readFileSync(bundle)))
    throw new Error(`${bundle} is read as ASCII: escape the other characters in regular expressions`)
}

/** Starts the builds of the program's two bundles: the code of a plain start, and the rest. */
function bundleProgram({ core, features }) {
  const bundlePart = (part, options) =>
    build({
      ...shared,
      ...part,
      // The library cannot use lazyBuiltins: Jest refuses a `require` after a test file, when a broker may still be stopping.
      plugins: [lazyBuiltins, lazyPackages('./packages'), ...part.plugins],
      supported: { 'dynamic-import': false },
      ...options,
    })
  return [
    // This bundle is the text of one function, which bin/load-program.js compiles and calls.
    bundlePart(core, {
      banner: { js: `(function (require, __filename) { 'use strict'; ${bundleUrl}` },
      footer: { js: '})' },
      outfile: 'dist/program/main.js',
    }),
    bundlePart(features, {
      banner: { js: `module.exports = (sharedModules) => { 'use strict'; const module = {}; ${bundleUrl}` },
      footer: { js: 'return module.exports }' },
      outfile: `dist/program/${FEATURES_FILE}`,
    }),
  ]
}

function storeCompileCache() {
  // The environment is left out: its KAFKA_* variables could name a real data directory or cluster.
  const { TMPDIR, TEMP, SystemRoot } = process.env
  const cached = spawnSync(process.execPath, ['scripts/compile-cache.js', 'start', '--port=0', '--topic=first:1'], {
    env: { TMPDIR, TEMP, SystemRoot },
    timeout: 30_000,
  })
  if (cached.status !== 0)
    process.stderr.write(`no compile cache was written, so the program starts slower:\n${cached.stderr}`)
}

/** Both the program and the library start this file as a thread. */
function bundleThread(name, entryPoint) {
  return build({
    ...shared,
    banner: { js: bundleUrl },
    plugins: [lazyPackages('./packages')],
    entryPoints: [entryPoint],
    outfile: `dist/program/${name}-thread.cjs`,
  })
}

function bundlePackages(file, names) {
  return build({
    ...shared,
    // Short names make the installation smaller. The stack traces that matter are those of Odradek's own code.
    minifyIdentifiers: true,
    stdin: { contents: `module.exports = ${loadersOf(names)}`, resolveDir: '.' },
    outfile: `dist/program/packages/${file}.cjs`,
  })
}

function bundleLibrary() {
  return build({
    ...shared,
    banner: { js: bundleUrl },
    // The library runs inside test processes, where Jest has no `import()` and test runners fake timers and clocks.
    supported: { 'dynamic-import': false },
    inject: ['dist/src/base/system/real-time.js'],
    // prom-client uses timers too, and gets the real timers only as a part of this bundle.
    plugins: [lazyPackages('./program/packages', ['prom-client'])],
    entryPoints: ['dist/src/index.js'],
    outfile: 'dist/library.cjs',
  })
}

/** Writes the files that `require` and `import` of the package load. The second file marks the bundles as complete. */
function writeLibraryEntries() {
  const names = Object.keys(createRequire(import.meta.url)('../dist/library.cjs')).join(', ')
  // The second line of index.cjs never runs. Node reads the exported names from it when an ES module imports the file.
  const load = "module.exports = require('../bin/load-library.js').loadLibrary()"
  writeFileSync('dist/index.cjs', `${load}\n0 && (module.exports = { ${names} })\n`)
  writeFileSync('dist/index.mjs', "export * from './index.cjs'\n")
}
