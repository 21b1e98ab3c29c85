const TESTS = new URL('../../test/', import.meta.url).href
const COMPILED = new URL('../../dist/test/', import.meta.url).href

/** A module hook that loads the compiled file in place of a test's source. */
export function resolve(specifier, context, next) {
  const isSource = specifier.startsWith(TESTS) && specifier.endsWith('.ts')
  return next(isSource ? `${COMPILED}${specifier.slice(TESTS.length, -'ts'.length)}js` : specifier, context)
}
