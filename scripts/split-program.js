// Splits the code into bundles that the program and the library share (ADR 1). V8 parses the whole text of a script and
// keeps it in memory, so a plain start should read only the modules that it needs.
import { readFileSync } from 'node:fs'
import { relative, sep } from 'node:path'
import { crc32 } from 'node:zlib'
import { build } from 'esbuild'

const LIBRARY = 'src/index.ts'
const MAIN = 'src/entry/cli/main.ts'
const CLIENT = 'src/entry/cli/client-main.ts'
/** The fixtures for test runners, which only the files of scripts/runner-entries.js load. */
const RUNNERS = 'src/entry/runners/runners.ts'
/** The source loads this module with `import()`, but every broker process needs it. */
const PROCESS = 'src/entry/process/process.ts'
/** Its exports replace the global timers and clocks in all code that can run inside a test, which may fake them. */
const REAL_TIME = 'src/base/system/real-time.ts'

/** Returns the imports of each module, without those of packages. */
async function importGraph() {
  const { inputs } = await describe([LIBRARY, MAIN, REAL_TIME, RUNNERS], {
    bundle: true,
    splitting: true,
    packages: 'external',
  })
  return new Map(Object.entries(inputs).map(([path, { imports }]) => [path, imports.filter((each) => !each.external)]))
}

/** Returns the names that each module exports, by its path. */
async function exportsOf(paths) {
  const { outputs } = await describe(paths)
  return new Map(Object.values(outputs).map(({ entryPoint, exports }) => [entryPoint, exports]))
}

async function describe(entryPoints, options) {
  const output = { outdir: 'unused', platform: 'node', format: 'esm', write: false, metafile: true, logLevel: 'error' }
  return (await build({ entryPoints, ...output, ...options })).metafile
}

/** Returns a function that names the bundle of a module. */
function placement(graph) {
  const reachable = (roots, follows) => {
    const paths = new Set(roots)
    for (const path of paths) for (const each of graph.get(path)) if (follows(each)) paths.add(each.path)
    return paths
  }
  const atStart = reachable([LIBRARY, REAL_TIME, MAIN, PROCESS], ({ kind }) => kind !== 'dynamic-import')
  const inLibrary = reachable([LIBRARY, REAL_TIME, RUNNERS], () => true)
  return (path) => {
    if (inLibrary.has(path)) return atStart.has(path) ? 'broker' : 'features'
    return atStart.has(path) ? 'main' : 'commands'
  }
}

/** Throws if a copy of the module's exports could be incomplete, or could become outdated. */
function ensureCopyable(path) {
  if (/^export (let |\* from)/m.test(readFileSync(path, 'utf8')))
    throw new Error(`${path} is used by several bundles, so it cannot use "export let" or "export *"`)
}

/** Returns the source of a bundle's entry point that runs each module when it is first requested. */
const lazyEntry = (modules) => `loaders = { ${modules.map(({ path }) => `'${path}': () => require('./${path}')`)} }`

/**
 * Returns the source of a bundle's entry point that runs all modules at once. To defer a module, esbuild wraps it in a
 * function, whose text V8 then parses twice.
 */
function eagerEntry(modules) {
  const imports = modules.map(({ path }, at) => `import * as m${at} from './${path}'\n`)
  const copies = modules.map(
    ({ path, names }, at) => `'${path}': () => ({ ${names.map((name) => `'${name}': m${at}['${name}']`)} })`,
  )
  return `${imports.join('')}loaders = { ${copies} }`
}

/** Returns an esbuild plugin that replaces these modules of other bundles with copies of their exports. */
function linking(modules) {
  const byPath = new Map(modules.map((module) => [module.path, module]))
  // REAL_TIME exports names such as 'Date.now'.
  const local = (name) => name.replace('.', '_')
  const copyOf = ({ bundle, path, names }) => ({
    contents: `const { ${names.map((name) => `'${name}': ${local(name)}`)} } = link('${bundle}', '${path}')
      export { ${names.map((name) => `${local(name)} as '${name}'`)} }`,
  })
  return {
    name: 'linking',
    setup(build) {
      build.onLoad({ filter: /\.ts$/ }, ({ path }) => {
        const module = byPath.get(relative('.', path).replaceAll(sep, '/'))
        return module && copyOf(module)
      })
    },
  }
}

/**
 * Returns the esbuild options of the bundles. Each module is in one bundle, so classes keep their identity. A bundle
 * exports a function that takes `link` (bin/link.js), and returns a loader for each module that is used from outside.
 * @param prelude the first statements of each bundle
 */
export async function splitProgram(prelude) {
  const graph = await importGraph()
  const bundleOf = placement(graph)
  const crossing = [...graph].flatMap(([importer, imports]) =>
    imports.map(({ path }) => path).filter((path) => bundleOf(path) !== bundleOf(importer)),
  )
  const shared = [...new Set([LIBRARY, MAIN, REAL_TIME, RUNNERS, ...crossing])]
  for (const path of shared) ensureCopyable(path)
  const exported = await exportsOf(shared)
  const bundles = [...new Set(shared.map(bundleOf))]
  const modulesOf = (bundle) =>
    shared.filter((path) => bundleOf(path) === bundle).map((path) => ({ path, bundle, names: exported.get(path) }))
  // After an upgrade, a bundle that loads late may have other modules and exports.
  const layout = crc32(JSON.stringify(bundles.map(modulesOf)))
  return bundles.map((bundle) => ({
    stdin: { contents: (bundle === 'broker' ? eagerEntry : lazyEntry)(modulesOf(bundle)), resolveDir: '.' },
    inject: bundle === 'broker' || bundle === 'features' ? [REAL_TIME] : [],
    plugins: [linking(bundles.filter((other) => other !== bundle).flatMap(modulesOf))],
    // The parentheses make V8 compile the function in its first pass over the text.
    banner: {
      js: `module.exports = (function (link) { 'use strict'; link.checkLayout(${layout}); let loaders; ${prelude}`,
    },
    footer: { js: 'return loaders })' },
    outfile: `dist/program/${bundle}.cjs`,
  }))
}

/** Returns the esbuild options of the bundle for the frequent commands. It shares no module with the others. */
export const clientBundle = (prelude) => ({
  stdin: { contents: lazyEntry([{ path: CLIENT }]), resolveDir: '.' },
  plugins: [],
  banner: { js: `module.exports = (function () { 'use strict'; let loaders; ${prelude}` },
  footer: { js: 'return loaders })' },
  outfile: 'dist/program/client.cjs',
})
