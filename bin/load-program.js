// Runs the bundled program.
const { existsSync } = require('node:fs')
const { join } = require('node:path')
const { hasBytecode } = require('./compile-cache.js')
const { FOLDER, fileOf, openBundles, storeLater } = require('./load-bundles.js')

function startsBroker() {
  const [command = 'start', ...options] = process.argv.slice(2)
  const isStart = command === 'start' || command.startsWith('-')
  return isStart && ![command, ...options].some((word) => /^(-h|--help|--version|--get-yargs.*)$/.test(word))
}

/** Runs the program, and returns the result of `openBundles`. */
function loadProgram() {
  if (!existsSync(fileOf('main'))) {
    process.stderr.write(
      'odradek is not built. In a clone, run `npm start`. In another project, install the tarball that ' +
        '`npm run release` makes in a clone: it needs no build.\n',
    )
    process.exit(1)
  }
  // An error here means that stderr was closed, for example by a pipe. It must not crash the broker.
  process.stderr.on('error', () => {})
  // Look-ups get half of libuv's threads, and cannot be cancelled: with the default of 4, two dead names hold up all others.
  // libuv reads the variable at the first use of its pool, and on Windows does not see this change.
  if (startsBroker() && process.platform !== 'win32') process.env.UV_THREADPOOL_SIZE ??= '8'
  const bundles = openBundles({ cachePrefix: join(FOLDER, 'program'), isBroker: startsBroker() })
  // Bytecode cannot be stored once the program has changed a flag of V8, which it announces with this event.
  if (hasBytecode) process.once('odradek:v8-flags', storeLater(bundles.storeCaches))
  const args = process.argv.slice(2)
  const mayBeClient = !/^(start$|-)/.test(args[0] ?? 'start') && !args.includes('--help')
  const isClient = mayBeClient && bundles.link('client', 'src/entry/cli/client-main.ts').maybeRun(args)
  if (!isClient) bundles.link('main', 'src/entry/cli/main.ts')
  return bundles
}

module.exports = { loadProgram }
