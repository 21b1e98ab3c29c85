// Splits the program into the code that a plain start needs, and all code that the source loads with `import()`. V8 keeps
// the text of a script in memory, and an object for each of its functions, whether or not they ever run.
import { readFileSync } from 'node:fs'
import { relative, resolve, sep } from 'node:path'
import { build } from 'esbuild'

export const FEATURES_FILE = 'features.cjs'
const MAIN = 'dist/src/entry/cli/main.js'
/** The modules with which a plain start begins. The source loads the second with `import()`, but every start needs it. */
const START = [MAIN, 'dist/src/entry/process/process.js']

const isOwn = (path) => path.startsWith('dist/')

/** Returns the path of an imported file as a metafile of esbuild has it, or undefined for a package. */
const pathOf = ({ path, resolveDir }) =>
  path.startsWith('.') ? relative('.', resolve(resolveDir, path)).replaceAll(sep, '/') : undefined

/**
 * Returns the paths of three sets of modules: `core` has what a start imports, `entries` has what the core loads later,
 * and `shared` has the modules of the core that the rest of the program imports.
 */
async function findParts() {
  const options = { bundle: true, packages: 'external', platform: 'node', format: 'esm', write: false, metafile: true }
  const { inputs } = (await build({ ...options, entryPoints: [MAIN], logLevel: 'error' })).metafile
  const importsOf = (path) => inputs[path].imports.filter((each) => isOwn(each.path))
  const core = new Set(START)
  for (const path of core) for (const each of importsOf(path)) if (each.kind !== 'dynamic-import') core.add(each.path)
  const importedBy = (paths) => [...new Set(paths.flatMap(importsOf).map(({ path }) => path))]
  const rest = Object.keys(inputs).filter((path) => !core.has(path))
  return {
    core,
    entries: importedBy([...core]).filter((path) => !core.has(path)),
    shared: importedBy(rest).filter((path) => core.has(path)),
  }
}

/** Returns the names that each module exports, by its path. */
async function exportsOf(paths) {
  const { outputs } = (
    await build({ entryPoints: paths, outdir: 'unused', format: 'esm', write: false, metafile: true })
  ).metafile
  return new Map(Object.values(outputs).map(({ entryPoint, exports }) => [entryPoint, exports]))
}

/** Throws if a copy of the module's exports could be incomplete, or could become outdated. */
function ensureCopyable(path) {
  const source = path.replace(/^dist\/(.*)\.js$/, '$1.ts')
  if (/^export (let |\* from)/m.test(readFileSync(source, 'utf8')))
    throw new Error(`${source} is shared by both bundles of the program, so it cannot use "export let" or "export *"`)
}

/** Returns an esbuild plugin that replaces each import for which `replaces` is true with the text from `contentsOf`. */
function replacing(namespace, replaces, contentsOf) {
  return {
    name: namespace,
    setup(build) {
      build.onResolve({ filter: /^\./ }, (imported) =>
        imported.namespace === 'file' && replaces(pathOf(imported)) ? { path: pathOf(imported), namespace } : undefined,
      )
      build.onLoad({ filter: /./, namespace }, ({ path }) => ({ contents: contentsOf(path), resolveDir: '.' }))
    },
  }
}

/** Returns the source of an array with a function for each path, which loads that module. */
const loadersOf = (paths, prefix) => `[${paths.map((path) => `() => require('${prefix}${path}')`).join()}]`

/**
 * Returns the esbuild options of both bundles. The second bundle exports a function that takes the loaders of the shared
 * modules, and returns the loaders of its entries. So each module exists once, and classes keep their identity. The
 * second bundle copies the exports of the shared modules.
 */
export async function splitProgram() {
  const { core, entries, shared } = await findParts()
  const exported = await exportsOf(shared)
  for (const path of shared) ensureCopyable(path)
  const namesOf = (path) => `{ ${exported.get(path).join()} }`
  const linking = {
    name: 'linking',
    setup(build) {
      build.onResolve({ filter: /^features:$|^exports:/ }, ({ path }) => ({ path, namespace: 'linking' }))
      build.onResolve({ filter: /\.cjs$/, namespace: 'linking' }, ({ path }) => ({ path, external: true }))
      build.onLoad({ filter: /^features:$/, namespace: 'linking' }, () => ({
        contents: `module.exports = require('./${FEATURES_FILE}')(${loadersOf(shared, 'exports:')})`,
      }))
      build.onLoad({ filter: /^exports:/, namespace: 'linking' }, ({ path }) => {
        const file = path.slice('exports:'.length)
        return {
          contents: `import ${namesOf(file)} from './${file}'\nmodule.exports = ${namesOf(file)}`,
          resolveDir: '.',
        }
      })
    },
  }
  const toFeatures = replacing(
    'feature',
    (path) => entries.includes(path),
    (path) => `module.exports = require('features:')[${entries.indexOf(path)}]()`,
  )
  const toCore = replacing(
    'core',
    (path) => core.has(path),
    (path) => `export const ${namesOf(path)} = sharedModules[${shared.indexOf(path)}]()`,
  )
  return {
    core: { entryPoints: [MAIN], plugins: [linking, toFeatures] },
    features: {
      stdin: { contents: `module.exports = ${loadersOf(entries, './')}`, resolveDir: '.' },
      plugins: [toCore],
    },
  }
}
