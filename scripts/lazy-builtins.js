/** Modules of Node that take a millisecond or more to load, and that a start does not need. */
const LAZY = /^node:(child_process|crypto|dns|(fs|readline)\/promises|http|perf_hooks|tls|v8|worker_threads|zlib)$/
/** Modules that many files import by default. For each of these imports, esbuild would copy all exports at the start. */
const COMMON = /^node:(fs|net|path)$/

/**
 * An esbuild plugin that loads these modules when one of their exports is first read. The bundle reads an import where
 * it is used, from a copy of the module that has the same prototype; so the prototype is what loads the module.
 */
export const lazyBuiltins = {
  name: 'lazy-builtins',
  setup(build) {
    build.onResolve({ filter: LAZY }, ({ path, namespace }) =>
      namespace === 'lazy' ? { path, external: true } : { path, namespace: 'lazy' },
    )
    build.onLoad({ filter: LAZY, namespace: 'lazy' }, ({ path }) => ({
      contents: `let loaded
        module.exports = Object.create(new Proxy({}, { get: (_, name) => (loaded ??= require('${path}'))[name] }))`,
    }))
    build.onResolve({ filter: COMMON }, ({ path, namespace }) =>
      namespace === 'common' ? { path, external: true } : { path, namespace: 'common' },
    )
    build.onLoad({ filter: COMMON, namespace: 'common' }, ({ path }) => ({
      contents: `module.exports = Object.create(require('${path}'))`,
    }))
  },
}
