// Connects the bundles that scripts/split-program.js makes.

/**
 * Returns `link(bundle, path)`, which returns the exports of a module, and runs its bundle at the first use. The bundles
 * do not `require` each other: after `jest.resetModules()`, a late feature would get a second copy of the broker.
 * @param load returns the function that a bundle exports
 */
function linker(load) {
  const loaders = {}
  let firstLayout
  link.checkLayout = (layout) => {
    firstLayout ??= layout
    if (layout !== firstLayout)
      throw new Error('the files of Odradek have changed since it was loaded: restart the process')
  }
  function link(bundle, path) {
    loaders[bundle] ??= load(bundle)(link)
    return loaders[bundle][path]()
  }
  return link
}

module.exports = { linker }
