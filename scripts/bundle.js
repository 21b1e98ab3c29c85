// Bundles the program and the library, which start much faster from a few files than from hundreds.
import { isAscii } from 'node:buffer'
import { spawnSync } from 'node:child_process'
import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { build } from 'esbuild'
import { stampVersion } from './build-version.js'
import { bundlePage } from './bundle-page.js'
import { isFresh } from './freshness.js'
import { lazyBuiltins } from './lazy-builtins.js'
import { LAZY_PACKAGES, lazyFileOf, lazyPackages } from './lazy-packages.js'
import { licensesOf } from './licenses.js'
import { copyLockBinaries } from './lock-binaries.js'
import { writeRunnerEntries } from './runner-entries.js'
import { clientBundle, splitProgram } from './split-program.js'

const shared = {
  bundle: true,
  platform: 'node',
  target: 'node26',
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

/** Bundles the sources, unless the bundles are up to date. */
export async function bundle() {
  if (!isFresh('dist/index.mjs')) await bundleAll()
  stampVersion()
}

async function bundleAll() {
  rmSync('dist/program', { recursive: true, force: true })
  const results = await Promise.all([
    ...(await splitProgram(bundleUrl)).map(bundlePart),
    bundlePart(clientBundle(bundleUrl)),
    bundlePage(),
    bundleThread('schema', 'src/node/registry/schema-thread-main.ts'),
    bundleThread('spare', 'src/base/system/spare-thread-main.ts'),
    bundleThread('codec', 'src/node/broker/codec-thread-main.ts'),
    bundleThread('console', 'src/tools/console/thread/main.ts'),
    ...Object.entries(LAZY_PACKAGES).map(([file, names]) => bundlePackages(file, names)),
  ])
  copyLockBinaries('dist/program/packages')
  writeFileSync('dist/program/THIRD-PARTY-LICENSES.txt', licensesOf(results.map(({ metafile }) => metafile)))
  storeCompileCache()
  writeRunnerEntries()
  await bundleStandIn()
  writeLibraryEntries()
}

function ensureAscii(bundle) {
  if (!isAscii(readFileSync(bundle)))
    throw new Error(`${bundle} is read as ASCII: escape the other characters in regular expressions`)
}

async function bundlePart(part) {
  const result = await build({
    ...shared,
    ...part,
    plugins: [lazyBuiltins, lazyPackages(), ...part.plugins],
    // Neither Jest nor a script of node:vm has `import()`.
    supported: { 'dynamic-import': false },
  })
  ensureAscii(part.outfile)
  return result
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
    plugins: [lazyPackages()],
    entryPoints: [entryPoint],
    outfile: `dist/program/${name}-thread.cjs`,
  })
}

/** Writes `odradek/testcontainers`, which takes `connect` from the package's own entry. */
async function bundleStandIn() {
  const folder = 'dist/runners/testcontainers'
  const library = { path: '../../index.cjs', external: true }
  await build({
    ...shared,
    banner: { js: bundleUrl },
    plugins: [{ name: 'library', setup: (on) => on.onResolve({ filter: /library\/connect\.ts$/ }, () => library) }],
    entryPoints: ['src/entry/testcontainers/index.ts'],
    outfile: `${folder}/index.cjs`,
  })
  writeFileSync(`${folder}/index.mjs`, "export * from './index.cjs'\n")
}

function bundlePackages(file, names) {
  return build({
    ...shared,
    // Short names make the installation smaller. The stack traces that matter are those of Odradek's own code.
    minifyIdentifiers: true,
    stdin: { contents: lazyFileOf(names), resolveDir: '.' },
    outfile: `dist/program/packages/${file}.cjs`,
  })
}

/** Writes the files that `require` and `import` of the package load. The second file marks the bundles as complete. */
function writeLibraryEntries() {
  const names = Object.keys(createRequire(import.meta.url)('../bin/load-library.js').loadLibrary()).join(', ')
  // The second line of index.cjs never runs. Node reads the exported names from it when an ES module imports the file.
  const load = "module.exports = require('../bin/load-library.js').loadLibrary()"
  writeFileSync('dist/index.cjs', `${load}\n0 && (module.exports = { ${names} })\n`)
  writeFileSync('dist/index.mjs', "export * from './index.cjs'\n")
}
