// Packages in pure JavaScript that only some features need. They are bundled into files of their own, so that a start
// does not read them and an installation does not contain their sources, types and other builds.
import { LOCK_PACKAGE } from './lock-binaries.js'

/** The files of dist/program/packages, each with the names by which the source loads what the file contains. */
export const LAZY_PACKAGES = {
  ajv: ['ajv', 'ajv/dist/2019', 'ajv/dist/2020', 'ajv-draft-04'],
  msgpack: ['@msgpack/msgpack'],
  'node-forge': ['node-forge'],
  pako: ['pako'],
  protobuf: ['', '/reflect', '/txtpb', '/wire', '/wkt'].map((part) => `@bufbuild/protobuf${part}`),
  re2js: ['re2js'],
  yaml: ['yaml'],
}

/** The source that loads a part of a package in place of the whole. Of node-forge, the program needs only RC2. */
const PARTS = { 'node-forge': "(require('node-forge/lib/rc2'), require('node-forge/lib/forge'))" }

/** Returns the source of an object that has, for each name, a function that loads it. */
const loadersOf = (names, parts = {}) =>
  `{ ${names.map((name) => `'${name}': () => ${parts[name] ?? `require('${name}')`}`).join(', ')} }`

/** Returns the source of a file of dist/program/packages. */
export const lazyFileOf = (names) => `module.exports = ${loadersOf(names, PARTS)}`

/**
 * Returns an esbuild plugin that redirects `import(name)` and `createRequire(...)(name)` to these files. It also
 * redirects the search for fs-native-extensions to the copy of its binaries.
 */
export function lazyPackages() {
  const pairs = Object.entries(LAZY_PACKAGES).flatMap(([file, names]) => names.map((name) => [name, file]))
  const files = new Map(pairs)
  const nodeModule = `import Module from 'node:module'
    export default Module
    const loaders = ${loadersOf([...files.keys()])}
    export function createRequire(url) {
      const load = Module.createRequire(url)
      const resolve = (name, options) =>
        load.resolve(name === '${LOCK_PACKAGE.name}' ? './packages/${LOCK_PACKAGE.file}' : name, options)
      return Object.assign((name) => (Object.hasOwn(loaders, name) ? loaders[name]() : load(name)), load, { resolve })
    }`
  const namespace = 'lazy-package'
  return {
    name: 'lazy-packages',
    setup(build) {
      build.onResolve({ filter: /^node:module$|\.cjs$/, namespace }, ({ path }) => ({ path, external: true }))
      build.onResolve({ filter: new RegExp(`^(node:module|${[...files.keys()].join('|')})$`) }, ({ path }) => ({
        path,
        namespace,
      }))
      build.onLoad({ filter: /./, namespace }, ({ path }) => ({
        contents: files.has(path)
          ? `module.exports = require('./packages/${files.get(path)}.cjs')['${path}']()`
          : nodeModule,
      }))
    },
  }
}
