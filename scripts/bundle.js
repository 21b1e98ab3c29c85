// Bundles the program and the library, which start much faster from one file than from hundreds.
import { isAscii } from 'node:buffer'
import { spawnSync } from 'node:child_process'
import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { build } from 'esbuild'
import { bundlePage } from './bundle-page.js'
import { isFresh } from './freshness.js'
import { lazyBuiltins } from './lazy-builtins.js'

/**
 * Not bundled: native and WebAssembly packages, which load their own files at their first use, and prom-client, which
 * only metrics need.
 */
const external = ['lz4-napi', 'snappy', '@node-rs/crc32', '@bokuweb/zstd-wasm', 'prom-client']
const shared = {
  bundle: true,
  platform: 'node',
  target: 'node20',
  format: 'cjs',
  define: { 'import.meta.url': 'bundleUrl' },
  external,
  alias: { 'string-width': './scripts/text-width.js' },
  // Halves the source to parse at each start. Keeps names, so that stack traces stay readable.
  minifyWhitespace: true,
  minifySyntax: true,
  // Node.js prints the whole source line of an uncaught error.
  lineLimit: 160,
  legalComments: 'none',
  logLevel: 'warning',
}
const bundleUrl = "const bundleUrl = require('node:url').pathToFileURL(__filename).href;"

/** Bundles the compiled files, unless the bundles are up to date. */
export async function bundle() {
  if (isFresh('dist/index.mjs')) return
  await bundleProgram()
  await bundlePage()
  await bundleThread('dist/src/node/registry/schema-thread-main.js', 'dist/program/schema-thread.cjs')
  await bundleThread('dist/src/console/thread/main.js', 'dist/program/console-thread.cjs')
  await bundleLibrary()
}

function ensureAscii(bundle) {
  if (!isAscii(readFileSync(bundle)))
    throw new Error(`${bundle} is read as ASCII: escape the other characters in regular expressions`)
}

async function bundleProgram() {
  rmSync('dist/program', { recursive: true, force: true })
  // One function, which bin/load-program.js compiles and calls.
  await build({
    ...shared,
    banner: { js: `(function (require, __filename) { 'use strict'; ${bundleUrl}` },
    footer: { js: '})' },
    // Not for the library: Jest refuses a `require` after the end of a test file, where a broker may still be stopping.
    plugins: [lazyBuiltins],
    supported: { 'dynamic-import': false },
    entryPoints: ['dist/src/cli/main.js'],
    outfile: 'dist/program/main.js',
  })
  ensureAscii('dist/program/main.js')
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
async function bundleThread(entryPoint, outfile) {
  await build({ ...shared, banner: { js: bundleUrl }, entryPoints: [entryPoint], outfile })
}

async function bundleLibrary() {
  await build({
    ...shared,
    banner: { js: bundleUrl },
    // The library is a guest in a test process. Jest has no `import()`, and test runners fake timers and clocks.
    // prom-client uses timers too, and gets the real timers only as a part of the bundle.
    supported: { 'dynamic-import': false },
    inject: ['dist/src/base/system/real-time.js'],
    external: shared.external.filter((name) => name !== 'prom-client'),
    entryPoints: ['dist/src/index.js'],
    outfile: 'dist/library.cjs',
  })
  ensureAscii('dist/library.cjs')
  const names = Object.keys(createRequire(import.meta.url)('../dist/library.cjs')).join(', ')
  // The second line never runs: it tells Node the names, for a program that imports this file.
  const load = "module.exports = require('../bin/load-library.js').loadLibrary()"
  writeFileSync('dist/index.cjs', `${load}\n0 && (module.exports = { ${names} })\n`)
  writeFileSync('dist/index.mjs', "export * from './index.cjs'\n")
}
